/**
 * Runs of a toy system in virtual time, for tests of the engine. A function decides the outcome of each operation, and
 * the faults do nothing but take time, so a test sees only what the engine does.
 */
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { cycle, op, sequence } from '../../harness/generator/index.ts';
import { listRequestedFaults } from '../../harness/history/faults.ts';
import type { History } from '../../harness/history/operation.ts';
import { memoryRecorder } from '../../harness/history/recorder.ts';
import { drive } from '../../harness/run/drive/drive.ts';
import { LiveRun } from '../../harness/run/drive/live-run.ts';
import { SILENT_OBSERVER } from '../../harness/run/drive/request.ts';
import { FakeCluster } from './fake-cluster.ts';

export const NODES = ['n1', 'n2', 'n3'];
export const OK = { type: 'ok', value: null };
export const REFUSED = { type: 'fail', error: 'sold out' };
export const TIMED_OUT = { type: 'info', error: 'timed out after 1000 ms' };

const PLAN = {
  seed: '1',
  nodes: NODES,
  concurrency: 3,
  rate: 50,
  timeLimitMs: 1000,
  intervalMs: 1000,
  operationTimeoutMs: 1000,
};

/** A fault of a schedule. Its `parameters` may give `nodes`, its `effect`, and the times `injectMs` and `probeMs`. */
export function toyFault(id: number, start: number, end: number, fields = {}) {
  const { family = 'kill', kind = 'one', parameters = {}, ...more } = fields;
  return { id, start, end, plan: { family, kind, parameters }, ...more };
}

function createFamily(name: string, { time }: FakeCluster, inForce: Set<object>) {
  const aim = async ({ parameters }) => {
    const { nodes = ['n1'], effect, injectMs, probeMs } = parameters;
    const fault = {
      description: `${name} of ${nodes.join(' ')}`,
      nodes,
      effect,
      ...(name === 'kill' && { effect: { by: 'kill', stops: true } }),
      async inject() {
        if (injectMs) await time.sleep(injectMs);
        inForce.add(fault);
      },
      async confirm() {
        if (probeMs) await time.sleep(probeMs);
        return { confirmed: true, evidence: 'seen' };
      },
      heal: async () => ({ confirmed: inForce.delete(fault), evidence: 'gone' }),
    };
    return fault;
  };
  return { name, needs: [], aim };
}

/**
 * `serve` gets each invocation with its `node`, the time `ms`, and the nodes that active faults have `hit`. `plan`,
 * `target` and `workload` have only the fields that differ, and all other options go into the request as they are.
 */
function prepare({
  cluster = new FakeCluster(NODES),
  serve = () => OK,
  plan,
  target,
  workload,
  isSimulated = true,
  ...more
}) {
  const inForce = new Set();
  const client = ({ node, sleep, now }) => ({
    async invoke(invocation) {
      await sleep(1);
      const hit = [...inForce].flatMap(({ nodes, effect }) => (effect?.links ? [] : nodes));
      return { node, ...(await serve({ ...invocation, node, ms: now(), hit })) };
    },
  });
  const generator = () => cycle(sequence(op('write', 1), op('read')));
  const request = {
    plan: { ...PLAN, ...plan },
    target: { name: 'toy', claims: [], client, ...target },
    workload: { name: 'toy', operations: {}, checkers: [], generator, ...workload },
    nemesis: ['kill', 'partition'].map((name) => ({
      family: createFamily(name, cluster, inForce),
      kinds: [],
    })),
    schedule: [],
    runtime: { abilities: new Map(), simulates: isSimulated },
    signal: new AbortController().signal,
    observer: SILENT_OBSERVER,
    ...more,
  };
  return { request, cluster, inForce };
}

export async function driveToy(options = {}) {
  const { request, cluster, inForce } = prepare(options);
  const recorder = memoryRecorder();
  const outcome = await drive(request, cluster, recorder);
  const endMs = toMs(cluster.time.now());
  return { ...outcome, history: recorder.operations, endMs, unhealed: inForce.size };
}

/** A run in which nothing happens until the test makes it. */
export function createToyRun(options = {}): LiveRun {
  const { request, cluster } = prepare(options);
  return new LiveRun(request, cluster, options.recorder ?? memoryRecorder());
}

/** Records operations that take no time. */
export function recordCalls(run: LiveRun, { f, key, node, times = 1, ...outcome }): void {
  for (let count = 0; count < times; count++) {
    // A process ends with an unknown outcome, so each call has its own.
    const call = { process: run.recorder.operations.length, time: run.time.now(), f, key, value: null };
    run.record({ ...call, type: 'invoke' });
    run.record({ ...call, type: 'ok', node, ...outcome });
  }
}

export function injectFault(run: LiveRun, fault): Promise<void> {
  return run.faults.inject(
    () => ({ ...fault, start: [], end: [] }),
    () => undefined,
  );
}

export const toMs = (ns: number): number => Math.round(ns / NANOS_PER_MS);

/** When each fault was requested, and when its healing was, in the order of their starts. */
export function listFaultTimes(history: History): number[][] {
  return listRequestedFaults(history).map(({ start, stop }) => [toMs(start), toMs(stop)]);
}

/** The requests to the nemesis in their order, as in `start 0` or `stop 0`. */
export function listRequests(history: History): string[] {
  return history.flatMap(({ f, value }) =>
    /^(start|stop)-/.test(f) && value?.id !== undefined ? `${f.split('-')[0]} ${value.id}` : [],
  );
}
