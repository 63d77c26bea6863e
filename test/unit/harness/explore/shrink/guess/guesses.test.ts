import assert from 'node:assert/strict';
import { pickProblem } from '../../../../../../harness/explore/shrink/guess/pick-problem.ts';
import { toRunWithGuesses } from '../../../../../../harness/explore/shrink/runner.ts';
import { withRecordedOperations } from '../../../../../../harness/repro/run/recorded-scenario.ts';
import { madeUp } from '../../scenarios.ts';
import { listGuessed } from './guessing.ts';

const listReal = (run, ...abilities) =>
  listGuessed(run, 'server', { abilities: new Set(abilities) }).map(({ scenario }) => scenario);
const kill = (kind) => ({ family: 'kill', kind, parameters: [] });
const call = (ms, process, f, key, node) => [
  { ms, process, type: 'invoke', f, key, value: null },
  { ms: ms + 5, process, type: 'ok', f, key, value: null, node },
];
const fault = (id, start, stop) => [
  { ms: start, process: 'nemesis', type: 'info', f: 'start-kill', value: { id } },
  { ms: stop, process: 'nemesis', type: 'info', f: 'stop-kill', value: { id } },
];

/** Process 3 is thread 0 after an error, and has moved on to n2. Its write is lost by the second kill. */
function failedRun(firstNode = 'n1') {
  const history = [
    ...call(100, 0, 'write', 'a', firstNode),
    ...fault(0, 1000, 2000),
    ...call(9000, 1, 'write', 'b', 'n2'),
    ...call(12_000, 3, 'write', 'b', 'n2'),
    ...fault(1, 12_020, 17_000),
    ...call(17_010, 2, 'read', 'b', 'n3'),
    ...fault(2, 18_500, 19_000),
    ...call(19_500, 2, 'read', 'b', 'n3'),
  ].map(({ ms, ...entry }, index) => ({ ...entry, index, time: ms * 1e6 }));
  const faults = [1000, 12_000, 18_500].map((start, id) => ({
    id,
    start,
    end: start + 500,
    plan: kill('leader'),
  }));
  const planned = {
    ...madeUp('1'),
    operations: undefined,
    nodes: ['n1', 'n2', 'n3'],
    concurrency: 3,
    faults,
  };
  const problem = { title: 'Lost', explanation: '', operations: [6], culprit: 10 };
  return {
    scenario: withRecordedOperations(planned, history),
    history,
    problem,
    injectedPlans: ['n1', 'n2', 'n3'].map(kill),
  };
}

describe('the guesses of a failed run', () => {
  it('should begin with the evidence at its nodes and the fault between, without idle time', () => {
    const [{ operations, faults, concurrency }] = listReal(failedRun());
    assert.deepEqual(
      operations.map(({ at, thread, f }) => [at, thread, f]),
      [
        [250, 1, 'write'],
        [1520, 2, 'read'],
      ],
    );
    assert.deepEqual([faults, concurrency], [[{ id: 0, start: 270, end: 1270, plan: kill('n2') }], 3]);
  });

  it('should grow to the neighbours, the whole key, all earlier faults, and the run until the violation', () => {
    assert.deepEqual(
      listReal(failedRun()).map(({ operations, faults }) => `${operations.length} ${faults.length}`),
      ['2 1', '3 1', '4 2', '3 1', '3 2', '4 2'],
    );
  });

  it('should list no operations for a run in steps that has failed after a fault', () => {
    const run = failedRun();
    const guesses = listReal({ ...run, scenario: { ...run.scenario, operations: undefined, steps: {} } });
    assert.ok(guesses.length > 0 && guesses.every(({ operations }) => operations === undefined));
  });

  it('should drop the steps that a real run never took, without a try', () => {
    const { scenario, history, problem } = failedRun();
    const faults = [...scenario.faults, { id: 3, start: 19_900, end: 19_950, plan: kill('leader') }];
    const inSteps = { ...scenario, operations: undefined, steps: {}, faults };
    const evidence = { history, problems: [problem], kind: 'server' };
    const asRun = toRunWithGuesses(inSteps, { evidence }, {}).scenario;
    assert.deepEqual([asRun.faults.length, asRun.steps.stepsMin], [3, 3]);
  });

  it('should keep the threads of clients that do not take the nodes in turn', () => {
    assert.equal(listReal(failedRun('n3'))[0].operations[0].thread, 0);
  });

  it('should not take the final operations that follow a list of operations for a part of it', () => {
    const { scenario, history } = failedRun();
    const listed = scenario.operations.slice(0, 4);
    assert.equal(scenario.operations.length, 5);
    assert.deepEqual(withRecordedOperations({ ...scenario, operations: listed }, history).operations, listed);
  });

  it('should follow a later problem only if it is alike, and its evidence is much closer', () => {
    const first = { kind: 'lost', operations: [0, 100] };
    const isTaken = (kind, last) => pickProblem([first, { kind, operations: [500, last] }]) !== first;
    assert.deepEqual(
      [isTaken('lost', 510), isTaken('lost', 590), isTaken('stale', 510)],
      [true, false, false],
    );
  });

  it('should only be the whole run if the problem has no time', () => {
    const run = failedRun();
    assert.deepEqual(listReal({ ...run, problem: { title: 'Wrong', explanation: '' } }), [run.scenario]);
  });
});

describe('the guess for a replica that lags', () => {
  /** A read misses the write on n2 that has ended 1 ms earlier. */
  function findGuesses(reader, faults = [], settings = {}): object[] {
    const history = [
      ...call(100, 0, 'write', 'a', 'n1'),
      ...faults.flatMap(({ id, start, end }) => fault(id, start, end)),
      ...call(2000, 1, 'write', 'b', 'n2'),
      ...call(2006, reader === 'n2' ? 1 : 2, 'read', 'b', reader),
    ].map(({ ms, ...entry }, index) => ({ ...entry, index, time: ms * 1e6 }));
    const nodes = ['n1', 'n2', 'n3'];
    const planned = { ...madeUp('1'), operations: undefined, nodes, concurrency: 3, faults, ...settings };
    const [write, culprit] = [history.length - 4, history.length - 2];
    const problem = { title: 'Stale', explanation: '', operations: [write], culprit };
    return listReal({ scenario: planned, history, problem }, 'delay').filter(
      (guess) => guess.faults[0]?.plan.family === 'slow-link',
    );
  }

  it('should run the evidence in turn, while the links of the reading node are slow', () => {
    const [{ operations, faults }] = findGuesses('n3');
    assert.deepEqual(
      operations.map(({ at, thread, f }) => [at, thread, f]),
      [
        [500, 1, 'write'],
        [650, 2, 'read'],
      ],
    );
    const plan = { family: 'slow-link', kind: 'n3', parameters: { delayMs: 400, nodes: ['n3'] } };
    assert.deepEqual(faults, [{ id: 0, start: 250, end: 900, plan }]);
  });

  it('should also follow a run in steps, which then has no steps', () => {
    const [{ operations, steps }] = findGuesses('n3', [], { steps: {}, recoveryLimitMs: 1000 });
    assert.deepEqual([operations.length, steps], [2, undefined]);
  });

  it('should be missing if one node served all of the evidence, or if a fault may be the cause', () => {
    assert.deepEqual(findGuesses('n2'), []);
    assert.deepEqual(findGuesses('n3', [{ id: 0, start: 1000, end: 1500, plan: kill('n1') }]), []);
  });
});

describe('the guesses of a large real run', () => {
  const nodes = ['n1', 'n2', 'n3'];
  const faults = [
    [2000, ['n1']],
    [11_000, ['n2']],
    [14_000, nodes],
    [17_000, ['n3']],
  ].map(([start, parameters], id) => ({
    id,
    start,
    end: start + 500,
    plan: { ...kill('some'), parameters },
  }));
  const planned = { ...madeUp('1'), operations: undefined, nodes, concurrency: 99, faults };

  /** 20,000 writes to one key, of which one times out. The final read misses the write at 10 s. */
  function findGuesses(): object[] {
    const writes = Array.from({ length: 20_000 }, (_, ms) =>
      call(ms, ms % 99, 'write', 'a', ms === 500 ? undefined : nodes[ms % 3]),
    );
    const history = [
      ...writes,
      ...faults.map(({ id, start, end }) => fault(id, start, end)),
      call(21_000, 0, 'read', 'a', 'n1'),
    ]
      .flat()
      .sort((a, b) => a.ms - b.ms)
      .map(({ ms, ...entry }, index) => ({ ...entry, index, time: ms * 1e6 }));
    const lost = history.findIndex(({ type, time }) => type === 'invoke' && time === 10e9);
    const problem = { title: 'Lost', explanation: '', operations: [lost], culprit: history.length - 1 };
    return listReal({ scenario: planned, history, problem });
  }
  let guesses;
  before(() => (guesses = findGuesses()));

  it('should try the write on its node with the next fault, and then with the widest one', () => {
    assert.deepEqual(
      guesses
        .slice(0, 2)
        .map((guess) => [guess.concurrency, ...guess.faults.map(({ plan }) => plan.parameters)]),
      [
        [2, ['n2']],
        [2, nodes],
      ],
    );
  });

  it('should add the neighbours of the write, and offer recipes in place of long lists', () => {
    assert.deepEqual(
      guesses.map(({ operations }) => operations?.length),
      [1, 1, 9, 81, undefined, undefined],
    );
    const { timeLimitMs, concurrency, faults: left } = guesses[4];
    assert.deepEqual([timeLimitMs, concurrency, left.map(({ start }) => start)], [3500, 99, [2000]]);
  });
});
