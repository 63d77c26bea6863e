/** `splitbrain replay --debug`, with a debugger that attaches through the inspector's protocol. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { sleep } from '../../../harness/base/time.ts';
import { chooseTurns, parsePoint, chooseDefaultTurns } from '../../../harness/tasks/debug/points.ts';
import { rehearse, type Rehearsal } from '../../../harness/tasks/debug/rehearsal.ts';
import { writeRun } from '../../../harness/run/write-run.ts';
import { pairCalls } from '../../../harness/history/operation.ts';
import { writeRepro } from '../../../harness/repro/run/repro.ts';
import { ROOT, temporaryDirectory } from '../../support/e2e/cli.ts';
import { runCommandLines } from '../../support/e2e/command-lines.ts';
import { Attached, startDebugging } from '../../support/e2e/debugger.ts';
import { scenarioOf, testbedOf } from '../../support/simulate.ts';

const TARGET = join(ROOT, 'test/fixtures/targets/debugged-target.ts');
const RUN_AWAY = JSON.stringify(join(ROOT, 'harness/simulator/guard/run-away.ts'));
const SAME = /^Debugged +the same history as without a debugger, byte for byte: \d+ entries\n\S/;

/** Stands for hours: no processor time is left for any event, and the next function outlasts its deadline asleep. */
const LONG_PAUSE = `{
  process.getBuiltinModule('module').createRequire(${RUN_AWAY})(${RUN_AWAY}).limitEvents(0);
  let user = 0;
  Function('return process')().threadCpuUsage = () => ({ user: (user += 3.6e9), system: 0 });
  Atomics.inFunction = () => {
    delete Atomics.inFunction;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500);
  };
  Date.now() + Math.random();
}`;

describe('replay --debug', () => {
  const store = temporaryDirectory();
  let directory: string;
  let rehearsal: Rehearsal;
  const turnAt = (text: string) => chooseTurns(parsePoint(text), rehearsal).turns[0];

  before(async () => {
    const testbed = await testbedOf(TARGET);
    const drawn = scenarioOf(testbed, { seed: 1, rate: 300, timeLimitMs: 200 });
    const scenario = { ...drawn, target: TARGET, nodes: ['n1', 'n2'], faults: [] };
    const written = await writeRun(scenario, testbed, { store: store.path, reporters: [] });
    directory = written.directory;
    rehearsal = await rehearse(scenario, testbed);
    assert.deepEqual(rehearsal.run.history, written.record.history);
    const { node, time } = rehearsal.turns.filter((turn) => turn.description.includes('disk'))[2];
    const failure = { kind: 'linearizable', summary: '' };
    const shrunk = { operations: 30, nodes: 2, faults: [], finished: true };
    const certain = { node, time };
    writeRepro(directory, { scenario: { ...scenario, timeLimitMs: 100 }, failure, shrunk, certain });
  });
  after(() => store.remove());

  it('should stop at the event of the repro, and give the same history after a long pause', async () => {
    const { url, ended } = await startDebugging([directory, '--debug']);
    assert.equal(new URL(url).hostname, '127.0.0.1');
    const attached = await Attached.to(url);
    assert.match((await attached.paused()).text, /^count \+= outcome/);
    assert.deepEqual(await attached.evaluate('[id, count]'), ['n1', 2]);
    await attached.evaluate(LONG_PAUSE);
    // The watcher of endless loops looks ten times meanwhile.
    // oxlint-disable-next-line eslint-js/no-restricted-syntax -- The pause is the subject, and may be any longer.
    await sleep(1000);
    await attached.post('Debugger.resume');
    const { code, stdout, stderr } = await ended;
    assert.match(stderr, /debugging the shrunk run[^]*at least 7 of 8 reruns fail/);
    assert.match(stdout, SAME);
    assert.equal(code, 1);
  });

  it('should stop at an operation of the whole run, and give no verdict if the console changes it', async () => {
    const read = rehearsal.run.history.findLast(({ f, type }) => f === 'read' && type === 'ok');
    const { url, ended } = await startDebugging([directory, '--break-at', String(read?.index)]);
    const attached = await Attached.to(url);
    assert.deepEqual(await attached.paused(), {
      file: pathToFileURL(TARGET).href,
      text: 'read: (): number => count,',
    });
    assert.equal(await attached.evaluate('count++'), read?.value);
    attached.detach();
    const { code, stdout } = await ended;
    assert.match(stdout, /^Debugged +NOT the same history/);
    assert.equal(code, 2);
  });

  it('should show the source of a built-in target, refuse its port to others, and end at Ctrl-C', async () => {
    const { url, child, ended } = await startDebugging([
      'test/fixtures/stored/repros/redlock.half-quorum.json',
    ]);
    assert.match((await (await Attached.to(url)).paused()).file, /targets\/redlock\/server\.ts$/);
    const refusals = [
      [['--debug-port', new URL(url).port], /is in use or not permitted; choose another with --debug-port/],
      [['--debug-port', '70000'], /expected a port from 1 to 65535/],
      [
        ['--debug', '--runtime', 'process'],
        /--debug works only in the simulator; leave out --runtime process/,
      ],
      [['--debug', '--times', '2'], /cannot be used with/],
    ] as const;
    const results = await runCommandLines(refusals.map(([args]) => ['replay', directory, ...args]));
    child.kill('SIGINT');
    await ended;
    assert.equal(child.signalCode, 'SIGINT');
    for (const [place, { code, stderr }] of results.entries()) {
      assert.match(stderr, refusals[place][1]);
      assert.equal(code, 254);
    }
  });

  it('should find for each operation a request of its own, at the node that answered', () => {
    const calls = pairCalls(rehearsal.run.history);
    for (const { invoke, completion = invoke } of calls) {
      const turn = turnAt(String(invoke.index));
      assert.equal(turnAt(String(completion.index)), turn);
      assert.deepEqual([turn.node, turn.description], [completion.node, `handles the request "${invoke.f}"`]);
      assert.ok(invoke.time < turn.time && turn.time < completion.time);
    }
    assert.ok(calls.length > 20);
    assert.equal(new Set(calls.map(({ invoke }) => turnAt(String(invoke.index)))).size, calls.length);
    assert.equal(turnAt('n2@0').request?.reply, 'refused');
  });

  it('should find each turn by its exact time, also before the test', () => {
    for (const turn of rehearsal.turns) assert.equal(turnAt(`${turn.node}@${turn.time / 1e6}ms`), turn);
    assert.equal(turnAt('-10s').description, 'starts');
  });

  it('should say why a point is never reached', () => {
    const read = rehearsal.run.history.find(({ f }) => f === 'read');
    assert.throws(() => turnAt('n1@1h'), /never reaches this point: the last event of n1 is at 0\.\d+s/);
    assert.throws(() => turnAt('n7@0s'), /no node "n7", only n1, n2/);
    assert.throws(() => turnAt('9999'), /history ends before index/);
    assert.throws(
      () => turnAt(`n1@${String(read?.index)}`),
      /no request of operation .* reaches n1; use its time/,
    );
    for (const text of ['1.25', '', 'n1', '-3', '1x']) assert.throws(() => turnAt(text), /expected a time/);
  });

  it("should fall back on the problem's operation, then on its time, then on the start", () => {
    const first = (more: object) =>
      chooseDefaultTurns(rehearsal, undefined, { title: '', explanation: '', ...more })[0].turns[0];
    const turn = turnAt('n1@50ms');
    assert.equal(first({ culprit: 9 }), turnAt('9'));
    assert.equal(first({ window: [0, turn.time + 1], nodes: ['n1'] }), turn);
    assert.equal(first({}), rehearsal.turns[0]);
  });

  it('should tell the certain event from others of the same nanosecond', () => {
    const turns = ['disk', 'message', 'message'].map((what, number) => ({
      number,
      node: 'n1',
      time: 5,
      what,
    }));
    const first = (tied) =>
      chooseDefaultTurns({ turns, style: { words: {} } }, { node: 'n1', time: 5, tied }, undefined)[0]
        .turns[0].number;
    assert.deepEqual([first(0), first(1)], [1, 2]);
  });
});
