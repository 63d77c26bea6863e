/** `changeFeed` and `renewedLeases`, on systems in memory and with a clock of the test. */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import {
  Workers,
  clients,
  isOperation,
  settle,
  timeLimit,
  timeOf,
} from '../../../../harness/generator/index.ts';
import { Refusal } from '../../../../harness/index.ts';
import { changeFeed, renewedLeases } from '../../../../targets/workloads/index.ts';

function connect({ client }) {
  const closed = new AbortController();
  const clock = { ms: 0 };
  const sleep = (ms) => setImmediate((clock.ms += ms));
  const session = { run: {}, signal: closed.signal, timeoutMs: 1000, now: () => clock.ms, sleep };
  const perform = async (f, value, key = 'feed/0') => {
    await session.sleep(4);
    return client[f]({ ...session, key: `run-${key}`, value });
  };
  return { clock, closed, perform };
}

/** Runs the workload one operation at a time. Returns the kinds of its problems, or else its validity. */
async function judge(subject, concurrency = 6) {
  const { workload } = subject;
  const { clock, closed, perform } = connect(subject);
  const workers = new Workers(concurrency, '1');
  const history = [];
  async function interpret(phase) {
    let generator = clients(timeLimit(20_000, phase));
    for (;;) {
      const { step, generator: settled } = settle(generator, workers.at(clock.ms * 1e6));
      if (step === undefined) return;
      clock.ms = Math.max(clock.ms, Math.ceil(timeOf(step) / 1e6));
      generator = isOperation(step) ? step.next : settled;
      if (!isOperation(step)) continue;
      const { f, key, value, thread } = step.operation;
      const record = (type, result = value, error = undefined) => {
        history.push({
          index: history.length,
          time: clock.ms * 1e6,
          process: thread,
          type,
          f,
          key,
          value: result,
          error,
        });
        generator = generator.update(workers.at(clock.ms * 1e6), history.at(-1), thread);
      };
      workers.occupy(thread);
      record('invoke');
      const outcome = await perform(f, value, key).then(
        (result) => ['ok', result],
        (error) => (error instanceof Refusal ? ['fail', value, error.message] : assert.fail(error)),
      );
      workers.release(thread);
      record(...outcome);
    }
  }
  await interpret(workload.generator({ concurrency }));
  await interpret(
    workload.finalGenerator({ concurrency, keys: [...new Set(history.map(({ key }) => key))] }),
  );
  closed.abort();
  const { valid, problems } = workload.checkers[0].check(history, {});
  return valid === false ? [...new Set(problems.map(({ kind }) => kind))].join() : valid;
}

function createLog(bug?) {
  const state = { log: [], compacted: 0, open: 0, visible: bug === 'falls silent' ? 1000 : Infinity };
  const changes = new EventEmitter().setMaxListeners(0);
  async function put({ key, value }) {
    const position = state.log.length;
    state.log.push({ position, key, value: bug === 'cuts values' ? value && value.slice(0, 999) : value });
    changes.emit('change');
    return position;
  }
  async function* subscribe({ from, signal }) {
    state.open++;
    signal.addEventListener('abort', () => state.open--);
    for (let at = from; ; at++) {
      while (at >= Math.min(state.log.length, state.visible)) await once(changes, 'change', { signal });
      if (at < state.compacted && bug !== 'skips what is compacted') return;
      at = Math.max(at, state.compacted);
      if (bug !== 'compacts a delete' || at !== state.compacted || state.log[at].value) yield state.log[at];
    }
  }
  const compact = async ({ position }) => (state.compacted = position);
  const protocol = { put, subscribe, compact, delete: ({ key }) => put({ key, value: null }) };
  return { state, protocol, ...changeFeed(protocol) };
}

const PLAN = { start: 'resume', back: 0, subscribers: 1, lagMs: 0, lastsMs: 0 };

describe('changeFeed', () => {
  it('should pass a correct feed, also with one client and two functions, and leave nothing open', async () => {
    const log = createLog();
    assert.deepEqual([await judge(log), log.state.open], [true, 0]);
    const { put, subscribe } = createLog().protocol;
    assert.equal(await judge(changeFeed({ put, subscribe }), 1), true);
  });

  for (const [bug, expected] of Object.entries({
    'compacts a delete': /^lost delete$/,
    'skips what is compacted': /^lost event/,
    'cuts values': /^invented event$/,
    'falls silent': /^unknown$/,
  }))
    it(`should not pass a feed that ${bug}`, async () =>
      assert.match(String(await judge(createLog(bug))), expected));

  it('should keep a subscriber that is cut off, and compact past it only if asked to', async () => {
    const log = createLog();
    const { perform, clock, closed } = connect(log);
    log.state.visible = 1;
    for (const id of [0, 1]) await perform('upsert', { id, bytes: 0 });
    for (const _ of [1, 2, 3]) {
      assert.equal((await perform('poll', PLAN)).subscription, 0);
      clock.ms += 60_000;
    }
    await assert.rejects(perform('compact', { back: 0, overtakes: false }), /is cut off/);
    assert.equal(await perform('compact', { back: 0, overtakes: true }), 1);
    closed.abort();
  });

  it('should subscribe once at the point of a compaction, only if the compaction asks for it', async () => {
    const { perform, closed } = connect(createLog());
    for (const id of [0, 1]) await perform('upsert', { id, bytes: 0 });
    await perform('compact', { back: 0, overtakes: false });
    assert.equal(await perform('poll', null), null);
    for (const id of [2, 3]) await perform('upsert', { id, bytes: 0 });
    await perform('compact', { back: 1, overtakes: false, isVisited: true });
    assert.equal((await perform('poll', null)).from, 2);
    assert.equal(await perform('poll', null, 'feed/1'), null);
    closed.abort();
  });

  it('should compact past a subscriber that is only slow', async () => {
    const log = createLog();
    const { perform, clock, closed } = connect(log);
    log.state.visible = 1;
    for (const id of [0, 1, 2, 3]) await perform('upsert', { id, bytes: 0 });
    await perform('poll', PLAN);
    clock.ms += 60_000;
    log.state.visible = 2;
    await perform('upsert', { id: 4, bytes: 0 });
    await perform('poll', PLAN);
    assert.equal(await perform('compact', { back: 0, overtakes: false }), 4);
    closed.abort();
  });

  for (const [who, subscribers, visible] of [
    ['a subscriber that has caught up', 1, 1],
    ['a crowd', 2, 0],
  ])
    it(`should keep ${who} until the next event`, async () => {
      const log = createLog();
      const { perform, clock, closed } = connect(log);
      const pollThrice = async () => {
        for (const _ of [1, 2, 3]) await perform('poll', null);
        return log.state.open;
      };
      log.state.visible = visible;
      await perform('upsert', { id: 0, bytes: 0 });
      await perform('poll', { ...PLAN, subscribers, lastsMs: 1000 });
      await pollThrice();
      clock.ms += 60_000;
      assert.equal(await pollThrice(), 1);
      log.state.visible = 2;
      await perform('upsert', { id: 1, bytes: 0 });
      assert.equal(await pollThrice(), 0);
      closed.abort();
    });

  it('should write more while a subscriber is cut off', async () => {
    const [healthy, cutOff] = [createLog(), createLog('falls silent')];
    for (const log of [healthy, cutOff]) await judge(log);
    assert.ok(cutOff.state.log.length > 1.05 * healthy.state.log.length);
  });

  it('should stop reading during a lag, until the final poll', async () => {
    const { perform, closed } = connect(createLog());
    for (const id of [0, 1, 2]) await perform('upsert', { id, bytes: 0 });
    await perform('poll', { ...PLAN, lagMs: 600_000 });
    const polls = [await perform('poll', null), await perform('poll', 'final')];
    closed.abort();
    assert.deepEqual(
      polls.map(({ events }) => events.length),
      [1, 2],
    );
  });

  it('should leave a node that refuses a final subscription, by an unknown outcome', async () => {
    const refuse = () => {
      throw new Refusal('not the leader');
    };
    const { perform } = connect(changeFeed({ ...createLog().protocol, subscribe: refuse }));
    await perform('upsert', { id: 0, bytes: 0 });
    await assert.rejects(perform('poll', PLAN), { name: 'Refusal' });
    await assert.rejects(perform('poll', 'final'), { name: 'Error', message: 'not the leader' });
  });

  it('should name a slip in the protocol', async () => {
    const { protocol } = createLog();
    assert.throws(() => changeFeed({ ...protocol, compcat() {} }), /unknown field compcat/);
    assert.throws(() => changeFeed({ put: protocol.put }), /subscribe: expected a function/);
    await assert.rejects(
      judge(changeFeed({ ...protocol, put: async () => '1' })),
      /put\(\) must give a position/,
    );
    await assert.rejects(
      judge(changeFeed({ ...protocol, subscribe: () => [{}] })),
      /subscribe\(\) must yield/,
    );
  });
});

describe('renewedLeases', () => {
  const protocol = {
    ttlMs: 2000,
    graceMs: 1000,
    grant: ({ now }) => ({ endMs: now() + 2000 }),
    renew: ({ now }, lease) => now() < lease.endMs && Boolean((lease.endMs = now() + 2000)),
    isAlive: ({ now }, lease) => now() < lease.endMs,
  };
  const judgeWith = (changes) => judge(renewedLeases({ ...protocol, ...changes }));

  it('should pass correct leases', async () => assert.equal(await judgeWith({}), true));

  it('should give up on a node that does not respond', async () => {
    const { perform } = connect(renewedLeases({ ...protocol, renew: () => Promise.withResolvers().promise }));
    await perform('grant', null);
    await assert.rejects(perform('renew', null), /no answer within 1000 ms/);
  });

  it('should not pass renewals that do nothing or never succeed, or leases without an end', async () => {
    assert.equal(await judgeWith({ renew: () => true }), 'lease revoked early');
    assert.equal(await judgeWith({ renew: () => false }), 'unknown');
    assert.equal(await judgeWith({ isAlive: () => true }), 'lease never ended');
  });

  it('should name a slip in the protocol', async () => {
    assert.throws(() => judgeWith({ ttlMs: '2s' }), /ttlMs: expected a number/);
    await assert.rejects(judgeWith({ isAlive: () => 1 }), /isAlive\(\) must return a boolean/);
  });
});
