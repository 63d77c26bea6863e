/**
 * Cancelling, sending back, forgetting and the limits, on the queue's state machine alone. A twin is restored from a
 * snapshot before each command, and must give the same answer and reach the same state.
 */
import assert from 'node:assert/strict';
import { Execution } from '../../../../targets/scheduler/commands.ts';
import { Jobs } from '../../../../targets/scheduler/jobs.ts';
import { QueueMachine } from '../../../../targets/scheduler/machine.ts';
import { DEFAULTS, schedulerOptions } from '../../../../targets/scheduler/options.ts';
import { COMMANDS, parsed, QUERIES } from '../../../../targets/scheduler/requests.ts';
import { Schedules } from '../../../../targets/scheduler/schedules.ts';
import { PIECE_BYTES_MAX } from '../../../../targets/lib/sizes.ts';

function queueOf(limits = {}, hasTwin = true) {
  const create = () =>
    new QueueMachine({ Jobs, Schedules, Execution }, { ...DEFAULTS, ...limits }, () => undefined);
  const machine = create();
  const clock = { index: 0, time: 0 };
  function apply(f: string, { since, ...body }) {
    const command = { ...parsed(body, (field) => COMMANDS[f](field, [])), since, time: clock.time };
    const twin = hasTwin ? create() : undefined;
    twin?.restore(machine.save());
    const outcome = machine.apply(++clock.index, command);
    if (twin) assert.deepEqual([twin.apply(clock.index, command), twin.save()], [outcome, machine.save()]);
    return outcome;
  }
  /** The value of the answer, or its error. */
  function ask(f: string, body = {}) {
    const outcome = f in QUERIES ? machine.read(parsed(body, QUERIES[f])) : apply(f, body);
    return outcome.value ?? outcome.error;
  }
  /** Takes the next job, ends its attempt, and returns its id. */
  function work(end: 'ack' | 'fail', body = {}) {
    const { id, attempt } = ask('take', body).job;
    assert.ok(ask(end, { id, attempt }).moment);
    return id;
  }
  const states = () => Object.fromEntries(ask('jobs').jobs.map(({ id, state }) => [id, state]));
  return { ask, work, states, clock };
}

const TICK = { id: 'tick', cron: '* * * * * *' };

describe("the scheduler's state machine", () => {
  it('should refuse a token whose attempt has ended, however it ended', () => {
    const { ask, work, clock } = queueOf();
    for (const id of ['ack', 'fail', 'cancel', 'expire', 'free']) ask('submit', { id });
    work('ack', { token: 'ack' });
    work('fail', { token: 'fail' });
    ask('cancel', { id: ask('take', { token: 'cancel' }).job.id });
    ask('take', { token: 'expire' });
    assert.equal(ask('take', { token: 'expire' }).job.id, 'expire');
    assert.match(ask('take', { token: 'expire', functions: true }), /^token-used/);
    clock.time += 30_000;
    for (const token of ['ack', 'fail', 'cancel', 'expire'])
      assert.match(ask('take', { token }), /^token-used/);
  });

  it('should run a schedule again that was removed or over, but not for a late copy', () => {
    const { ask, states, clock } = queueOf();
    ask('schedule', { ...TICK, since: 0 });
    const removal = { id: 'tick', since: clock.index };
    ask('unschedule', removal);
    assert.match(ask('schedule', { ...TICK, since: 0 }), /^outdated/);
    clock.time = 2000;
    assert.equal(ask('schedule', { ...TICK, times: 1 }).next, 3000);
    assert.match(ask('unschedule', removal), /^outdated/);
    clock.time = 5000;
    assert.equal(ask('schedule', { ...TICK, times: 1 }).next, 6000);
    assert.deepEqual(states(), { 'tick@1970-01-01T00:00:03.000Z': 'ready' });
  });

  it('should cancel open jobs, fence their workers, and let their dependents die', () => {
    const { ask, work, states, clock } = queueOf();
    for (const id of ['done', 'running', 'ready']) ask('submit', { id });
    ask('submit', { id: 'delayed', delayMs: 10 });
    ask('submit', { id: 'blocked', after: ['running'] });
    ask('submit', { id: 'dependent', after: ['blocked'] });
    work('ack');
    ask('take');
    for (const id of ['blocked', 'delayed', 'ready', 'running', 'running'])
      assert.ok(ask('cancel', { id }).moment);
    for (const id of ['done', 'dependent']) assert.match(ask('cancel', { id }), /^already-ended/);
    for (const f of ['ack', 'extend', 'fail'])
      assert.match(ask(f, { id: 'running', attempt: 1 }), /was cancelled/);
    clock.time += 60_000;
    assert.equal(ask('take').job, null);
    assert.deepEqual(Object.values(states()), ['done', ...Array(4).fill('cancelled'), 'dead']);
    assert.match(ask('retry', { id: 'dependent' }), /its dependency "blocked" is cancelled/);
  });

  it('should give a dead letter all its attempts again, once for each request', () => {
    const { ask, work, clock } = queueOf();
    ask('submit', { id: 'a', attemptsMax: 2, backoffMs: 100 });
    ask('submit', { id: 'b', after: ['a'] });
    const fail = () => [work('fail'), (clock.time += 100), work('fail')];
    fail();
    assert.match(ask('retry', { id: 'b' }), /its dependency "a" is dead/);
    const request = { id: 'a', since: clock.index };
    ask('retry', request);
    assert.match(ask('cancel', request), /^outdated/);
    assert.match(ask('retry', request), /^not-dead/);
    assert.match(ask('ack', { id: 'a', attempt: 2 }), /^stale-attempt/);
    fail();
    assert.match(ask('retry', request), /^outdated/);
    for (const id of ['a', 'b']) ask('retry', { id });
    assert.deepEqual([work('ack'), work('ack'), ask('job', { id: 'a' }).job.committed], ['a', 'b', 5]);
  });

  it('should not let a record grow for ever', () => {
    const { ask, work } = queueOf({}, false);
    ask('submit', { id: 'a', attemptsMax: 1 });
    for (let count = 0; count < 149; count++) assert.ok(work('fail') && ask('retry', { id: 'a' }).moment);
    work('fail');
    // The record has 299 attempts and retries, and a retry would add two.
    assert.match(ask('retry', { id: 'a' }), /sent back too often/);
  });

  it('should forget the oldest ended jobs, and refuse late copies of their requests', () => {
    const { ask, work, states } = queueOf({ keepJobs: 1, keepDeadLetters: 1 });
    for (const id of ['dead', 'a', 'b', 'open']) ask('submit', { id, attemptsMax: 1 });
    work('fail');
    const { moment } = ask('take', { token: 'mine' });
    const ack = { id: 'a', attempt: 1, since: moment.index };
    ask('ack', ack);
    work('ack');
    assert.deepEqual(states(), { dead: 'dead', b: 'done', open: 'ready' });
    assert.match(ask('submit', { id: 'a', attemptsMax: 1, since: 1 }), /^outdated/);
    assert.match(ask('take', { token: 'mine', since: moment.index - 1 }), /^outdated/);
    ask('submit', { id: 'a', priority: 1, since: ask('summary').moment.index });
    assert.equal(ask('take', { token: 'mine' }).job.id, 'a');
    assert.match(ask('ack', ack), /^outdated/);
  });

  it('should know whether a forgotten dependency was done, even if its id is used again', () => {
    const { ask, work, states } = queueOf({ keepJobs: 1, keepDeadLetters: 1 });
    for (const id of ['good', 'bad', 'slow']) ask('submit', { id, attemptsMax: 1 });
    const join = { id: 'join', after: ['good', 'slow'] };
    ask('submit', join);
    ask('submit', { id: 'orphan', after: ['bad'] });
    for (const end of ['ack', 'fail', 'ack']) work(end);
    assert.deepEqual(states(), { slow: 'done', join: 'ready', orphan: 'dead' });
    assert.ok(ask('submit', join).submitted);
    assert.match(ask('submit', { id: 'new', after: ['good'] }), /^unknown-dependency/);
    ask('submit', { id: 'bad', priority: 1 });
    assert.equal(work('ack'), 'bad');
    assert.match(ask('retry', { id: 'orphan' }), /its dependency "bad" is forgotten/);
  });

  it('should forget the oldest schedules that are over, and refuse their late copies', () => {
    const { ask } = queueOf({ keepSchedules: 1 });
    for (const id of ['a', 'b', 'c']) ask('schedule', { ...TICK, id });
    for (const id of ['b', 'a']) ask('unschedule', { id });
    assert.deepEqual(
      ask('schedules').schedules.map(({ id }) => id),
      ['a', 'c'],
    );
    assert.match(ask('schedule', { ...TICK, id: 'b', since: 1 }), /^outdated/);
    assert.equal(ask('schedule', { ...TICK, id: 'b' }).next, 1000);
  });

  it('should refuse jobs and postpone occurrences while it is full, and forget by bytes', () => {
    const { ask, work, states, clock } = queueOf({ queueBytes: 2000 });
    const input = 'x'.repeat(1000);
    for (const id of ['a', 'b']) ask('submit', { id, input, attemptsMax: 1 });
    ask('schedule', TICK);
    clock.time = 1000;
    assert.match(ask('submit', { id: 'c' }), /^queue-full/);
    assert.equal(ask('summary').nextAlarm, null);
    work('ack');
    work('ack');
    assert.deepEqual(states(), { b: 'done', 'tick@1970-01-01T00:00:01.000Z': 'ready' });
  });

  it('should keep the latest result though dead letters fill the room, and forget earlier results first', () => {
    const { ask, work, states } = queueOf({ queueBytes: 2500 });
    const end = (id: string, how: string, length: number) => {
      ask('submit', { id, input: 'x'.repeat(length), attemptsMax: 1 });
      work(how);
    };
    end('old', 'fail', 600);
    end('new', 'fail', 600);
    assert.deepEqual(states(), { old: 'dead', new: 'dead' });
    end('a', 'ack', 300);
    assert.deepEqual(states(), { new: 'dead', a: 'done' });
    end('b', 'ack', 300);
    assert.deepEqual(states(), { new: 'dead', b: 'done' });
  });

  it('should keep open jobs within their room while their attempts fail', () => {
    const [queueBytes, attemptsMax, error] = [30_000, 20, 'x'.repeat(1000)];
    const { ask } = queueOf({ queueBytes }, false);
    let count = 0;
    while (ask('submit', { id: `${count}`, attemptsMax, backoffMs: 0, priority: count }).submitted) count++;
    // Each job fails all its attempts but the last, which stays running.
    for (let turn = 1; turn <= count * attemptsMax; turn++) {
      const { id, attempt } = ask('take', { token: `worker/${turn}` }).job;
      if (attempt < attemptsMax) ask('fail', { id, attempt, error });
    }
    const bytes = JSON.stringify(ask('jobs').jobs).length;
    assert.ok(bytes > queueBytes / 2 && bytes < queueBytes * 1.25, `${bytes} bytes`);
  });

  it('should cut an error short only while it is full, and never that of a last attempt', () => {
    const { ask } = queueOf({ queueBytes: 5000 });
    const error = 'x'.repeat(1000);
    const fail = () => ask('fail', { id: 'a', attempt: ask('take').job.attempt, error });
    ask('submit', { id: 'a', backoffMs: 0 });
    fail();
    ask('submit', { id: 'large', input: 'x'.repeat(5000) });
    fail();
    fail();
    assert.deepEqual(
      ask('job', { id: 'a' }).job.attempts.map((attempt) => attempt.error),
      [error, `${error.slice(0, 50)}…`, error],
    );
  });

  it('should limit the schedules, and what one command makes of them after a year', () => {
    const { ask, clock } = queueOf({}, false);
    for (let number = 0; number < 1000; number++) ask('schedule', { ...TICK, id: `s${number}` });
    assert.deepEqual([ask('schedules').next, ask('schedules', { from: 501 }).next], [501, null]);
    clock.time = 365 * 86_400_000;
    assert.match(ask('schedule', TICK), /^queue-full/);
    assert.equal(ask('summary').counts.ready, 1000);
  });

  it('should cut a list of large jobs into pages by bytes', () => {
    const { ask } = queueOf({}, false);
    const ids = Array.from({ length: 100 }, (_, number) => `job ${number}`);
    for (const id of ids) ask('submit', { id, input: '€'.repeat(16_000) });
    const first = ask('jobs');
    const second = ask('jobs', { from: first.next });
    assert.ok(Buffer.byteLength(JSON.stringify(first.jobs)) <= PIECE_BYTES_MAX + 1);
    assert.deepEqual(
      [...first.jobs, ...second.jobs].map(({ id }) => id),
      ids,
    );
    assert.equal(second.next, null);
  });

  it('should keep its order while it sweeps out cancelled jobs', () => {
    const { ask, work } = queueOf({}, false);
    for (let number = 0; number < 600; number++) {
      ask('submit', { id: `${number}`, priority: number });
      if (number % 200 !== 0) ask('cancel', { id: `${number}` });
    }
    assert.deepEqual([work('ack'), work('ack'), work('ack'), ask('take').job], ['400', '200', '0', null]);
  });

  it('should name an impossible option, and pass on those of Raft', () => {
    assert.throws(() => schedulerOptions({ keepJobs: 0 }), /"keepJobs" is 0/);
    assert.deepEqual(schedulerOptions({ keepJobs: 1, maxBatch: 2 }).raft, { maxBatch: 2 });
  });
});
