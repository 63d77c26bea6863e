/** What observers are told of a simulated application. */
import assert from 'node:assert/strict';
import { withParam } from '../../../../harness/base/loading/parameters.ts';
import { createLocalEvaluator } from '../../../../harness/explore/evaluate/local-evaluator.ts';
import { Journal } from '../../../../harness/explore/evaluate/journal.ts';
import { simulate } from '../../../../harness/explore/evaluate/simulate.ts';
import { ConnectionDecoder } from '../../../../harness/external/simulated/narration/words.ts';
import { COUNT, listedScenario, statementFault } from '../../../fixtures/external/app/scenarios.ts';
import { runApp } from '../../../fixtures/external/app/run.ts';
import { readStoredRun } from '../../../../harness/repro/run/stored-run.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { testbedOf } from '../../../support/simulate.ts';

const load = (name, param) =>
  testbedOf(withParam(import.meta.resolve(`../../../fixtures/external/app/${name}.ts`), param));
const counting = (...faults) => listedScenario('server', [COUNT], faults);

/** Each entry about a message also has the message's fields. */
async function observe(name, scenario, options = {}) {
  const entries = [];
  const messages = new Map();
  function note(entry) {
    if (entry.what === 'send') messages.set(entry.id, entry.message);
    entries.push({ ...entry, ...messages.get(entry.id) });
  }
  return { entries, ...(await simulate(scenario, await load(name), { ...options, observer: { note } })) };
}

describe('the narration of a simulated application', () => {
  const store = temporaryDirectory();
  before(function () {
    requirePrograms(this, 'redis-server', 'cc');
  });
  after(store.remove);

  it('should tell a request, its statements and a lost reply, but no query of an invariant', async () => {
    const journal = new Journal();
    const { entries } = await observe('server', counting(statementFault('commit')), { journal });
    const told = entries.filter(({ text, path }) => text ?? path);
    const attempt = ['send HSET counts op0 1', 'deliver HSET counts op0 1'];
    assert.deepEqual(
      told.map(({ what, text, body, answer }) => `${what} ${text ?? body?.http ?? answer.status}`),
      ['request POST /', ...attempt, 'send 1', 'drop 1', ...attempt, 'send 0', 'deliver 0', 'reply 200'],
    );
    const events = Array.from({ length: journal.length }, (_, at) => journal.describe(at));
    assert.match(events.join('\n'), /message app-1\S+db HSET$/m);
  });

  it('should deliver a delayed statement when the database gets it', async () => {
    const { entries } = await observe('server', counting(statementFault('delay', 2000)));
    const [sent, delivered, answered] = entries.filter(({ text }) => text);
    assert.ok(delivered.time - sent.time > 10e6);
    assert.equal(answered.time, delivered.time);
  });

  it('should count another behaviour for a lost reply, but not for another seed or key', async () => {
    const evaluator = createLocalEvaluator(await load('server'));
    const list = async (scenario) =>
      new Set((await evaluator.evaluate(scenario, { features: true })).features);
    const plain = await list(counting());
    assert.deepEqual(
      await list({ ...counting(), seed: '2', operations: [{ ...COUNT, key: 'other' }] }),
      plain,
    );
    assert.notDeepEqual(await list(counting(statementFault('commit'))), plain);
  });

  it('should change no run under faults, and leave out the requests that control them', async () => {
    const flags = '--nemesis statements,steps,kill,pause:app,clients,partition --time-limit 20s --rate 20';
    await runApp(`jobs --runtime sim ${flags} --seed 2`, store.path, 0);
    const { scenario } = await readStoredRun(`${store.path}/latest`);
    const plain = await simulate(scenario, await load('jobs'));
    const { entries, checksum, history } = await observe('jobs', scenario);
    assert.deepEqual([checksum, history], [plain.checksum, plain.history]);
    const requests = entries.filter(({ what }) => what === 'request');
    assert.deepEqual(new Set(requests.map(({ path }) => path)), new Set(['enqueue']));
    const asked = new Set(requests.map(({ body }) => body.value));
    for (const { f, type, value } of history)
      if (f === 'enqueue' && type === 'ok') assert.ok(asked.has(value));
    const states = new Map();
    for (const { what, change, node, to = node } of entries)
      if (what === 'life') states.set(node, change);
      else if (what === 'deliver' || what === 'request') assert.notEqual(states.get(to), 'pause');
    assert.ok(entries.some(({ change }) => change === 'pause'));
  });

  it('should tell the true time of a kill at a step, and let other futures spare the step', async () => {
    const evaluator = createLocalEvaluator(await load('jobs', 'bug=pops'));
    const parameters = { aim: 'all', nodes: ['app-1'] };
    const kill = { id: 0, start: 50, end: 50, plan: { family: 'steps', kind: 'kill', parameters } };
    const jobs = [0, 20, 100, 120, 140].map((at, value) => ({ at, thread: 1, f: 'enqueue', value }));
    const scenario = {
      ...listedScenario('jobs', jobs, [kill]),
      workload: 'background-jobs',
      timeLimitMs: 3000,
    };
    const { small, turns } = (await evaluator.evaluate(scenario, { witness: true })).witnessed;
    assert.ok(small.faults[0].start > 100e6);
    const kept = turns.filter(({ what }) => what === 'request')[2].number;
    const fails = async (number) => !(await evaluator.evaluate(scenario, { future: { kept, number } })).valid;
    const failing = [];
    for (let number = 0; number < 8; number++) if (await fails(number)) failing.push(number);
    assert.deepEqual(new Set(failing.map((number) => number % 2)), new Set([0]));
  });

  it('should list simultaneous statements in the order in which they ran', async () => {
    const evaluator = createLocalEvaluator(await load('server', 'command=HINCRBY'));
    const twice = {
      ...listedScenario('server', [COUNT, { ...COUNT, thread: 1 }]),
      settings: { latencyMs: { constant: 1 } },
    };
    for (const seed of '123456') {
      const { witnessed } = await evaluator.evaluate({ ...twice, seed }, { witness: true });
      const { rows } = witnessed.small.problem.statements;
      assert.deepEqual(rows[0][0], rows[1][0]);
      assert.deepEqual(
        rows.map((row) => row.slice(1).join('').at(-1)),
        ['1', '2'],
      );
    }
  });

  it('should show neither passwords nor raw bytes', () => {
    const say = (wire, text) => new ConnectionDecoder(wire).decodeRequests(Buffer.from(text))[0].message;
    assert.equal(say('redis', '*2\r\n$3\r\nGET\r\n$3\r\nabc\r\n').text, 'GET abc');
    assert.equal(say('redis', '*2\r\n$4\r\nAUTH\r\n$3\r\nabc\r\n').text, 'AUTH ***');
    assert.equal(say('redis', 'AUTH abc\r\n').text, 'AUTH ***');
    assert.deepEqual(say('redis', '\x16\x03abc'), { type: 'data', bytes: 5 });
    assert.equal(say(undefined, 'GET /a?key=abc HTTP/1.1\r\nCookie: abc\r\n\r\n').text, 'GET /a');
  });
});
