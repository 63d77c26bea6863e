/** Sagas whose steps are the user's own functions, through the client for people. */
import assert from 'node:assert/strict';
import { moduleBeside } from '../../../../harness/base/module-url.ts';
import { sagaNode } from '../../../../targets/saga/program.ts';
import { sagaClient, type SagaClient } from '../../../../targets/saga/saga-client.ts';
import { simulated, type Simulated } from '../../../support/targets/simulated.ts';

const nodeModule = moduleBeside(import.meta.url, '../../../fixtures/nodes/scripted-steps');

/** A step whose attempts behave as the words say, and then succeed. */
const step = (name: string, run = '', more = {}, compensate = '') => ({
  step: name,
  at: 'scripted',
  input: { run, compensate },
  ...more,
});

describe('sagas with own steps', () => {
  let nodes: Simulated;
  let sagas: SagaClient;
  beforeEach(async () => {
    nodes = await simulated({ nodes: ['n1'], nodeModule, options: {} });
    sagas = sagaClient(nodes);
  });
  afterEach(() => nodes.cluster.stop());

  const run = (...sequence) => sagas.run({ id: 's', plan: { sequence } });
  const calls = (): string[] =>
    [...JSON.stringify(nodes.cluster.entries('n1')).matchAll(/"call":"([^"]*)"/g)].map(([, call]) => call);

  it('should retry errors with the same key, and hand on results', async () => {
    assert.deepEqual(await run(step('a', 'throw throw'), step('b')), {
      state: 'done',
      results: { a: 'after ', b: 'after a' },
    });
    assert.deepEqual(calls(), ['run 0/s/a', 'run 0/s/a', 'run 0/s/a', 'run 0/s/b']);
  });

  it('should compensate in reverse after a refusal, each with its result and until it succeeds', async () => {
    const outcome = await run(step('a'), step('b', '', {}, 'refuse hang'), step('c', 'refuse'));
    assert.deepEqual(outcome, { state: 'compensated', why: 'sold out' });
    const b = 'undo 0/s/b: after a, sold out';
    assert.deepEqual(calls().slice(3), [b, b, b, 'undo 0/s/a: after , sold out']);
  });

  it('should abort and compensate a step that hangs', async () => {
    assert.deepEqual(await run(step('a', 'hang')), { state: 'compensated', why: 'no answer: scripted' });
    assert.deepEqual(calls(), ['run 0/s/a', 'aborted', 'undo 0/s/a: undefined, no answer: scripted']);
  });

  for (const [word, why] of [
    ['throw', /no answer: scripted \(connection reset\)/],
    ['date', /must be JSON, and has an instance of Date/],
    ['huge', /must have at most 16384 bytes/],
  ]) {
    it(`should give up on a step that keeps failing, and say why: ${word}`, async () => {
      assert.match((await run(step('a', `${word} `.repeat(9)))).why, why);
      assert.match(calls().at(-1), /^undo/);
    });
  }

  it('should never give up on a pivot, nor accept a refusal after it', async () => {
    const outcome = await run(step('a', 'hang hang throw', { pivot: true }), step('b', 'refuse hang'));
    assert.equal(outcome.state, 'done');
    assert.ok(!calls().some((call) => call.startsWith('undo')));
  });

  it('should let a pivot and a compensation answer, however slow each attempt is', async () => {
    const always = 'slow '.repeat(99);
    const stateOf = async (id, ...sequence) => (await sagas.run({ id, plan: { sequence } }, 200_000)).state;
    assert.equal(await stateOf('s', step('a', always, { pivot: true })), 'done');
    assert.equal(await stateOf('t', step('a', '', {}, always), step('b', 'refuse')), 'compensated');
  });

  it('should go on after a restart, with the results from its log', async () => {
    const saga = { id: 's', plan: { sequence: [step('a'), step('b', 'hang'), step('c', 'refuse')] } };
    assert.deepEqual(await sagas.run(saga, 200), { state: 'running' });
    await nodes.cluster.kill('n1');
    await nodes.cluster.restart('n1');
    assert.equal((await sagas.run(saga)).state, 'compensated');
    assert.deepEqual(calls().slice(0, 3), ['run 0/s/a', 'run 0/s/b', 'run 0/s/b']);
    assert.match(calls().at(-1), /^undo 0\/s\/a: after ,/);
  });

  it('should be busy with 1,000 sagas, and take more when they end', async () => {
    const start = (id: number) => nodes.call('n1', 'start', { id: `${id}`, plan: step('a', 'hang') }, 1000);
    const replies = await Promise.all(Array.from({ length: 1001 }, (_, id) => start(id)));
    assert.deepEqual(
      replies.flatMap(({ error }) => error?.split(':')[0] ?? []),
      ['busy'],
    );
    assert.equal((await run(step('a'))).state, 'done');
  });

  it('should reject an unknown step at once, and a dead node when the time is up', async () => {
    await assert.rejects(run({ step: 'constructor' }), /must be one of scripted/);
    assert.deepEqual(await sagas.outcome('s'), { state: 'unknown' });
    await nodes.cluster.kill('n1');
    await assert.rejects(sagas.outcome('s', 500), /n1 did not respond to the request "outcome"/);
  });

  it('should refuse steps that are no functions', () => {
    const nothing = (): null => null;
    for (const steps of [undefined, {}, { a: nothing }, { a: { run: nothing, compensate: 1 } }])
      assert.throws(() => sagaNode(steps), /sagaNode: /);
    assert.throws(() => sagaNode({ a: { run: nothing, timeoutMs: 0 } }), /"timeoutMs" of "a"/);
    assert.ok(sagaNode({ a: { run: nothing, timeoutMs: 1 } }));
  });
});
