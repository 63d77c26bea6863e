/**
 * Sample runs for the tests of reports, drawn from a seed: a store of five nodes under partitions, kills and pauses.
 * Like real histories, they have slow operations during faults, processes that end after `info`, and a stale read that
 * breaks a claim. They look real because people also judge the pages by eye.
 */
import { ENGINE } from '../../harness/store/migrations.ts';
import type { LogEntry, Problem, Validity } from '../../harness/history/checker.ts';
import { countOutcomes, pairCalls, type Operation } from '../../harness/history/operation.ts';
import type { Json } from '../../harness/base/json.ts';
import { createRandom, type Random } from '../../harness/base/random.ts';
import type { RunRecord } from '../../harness/store/reporter.ts';
import type { FaultRecord, TestPlan } from '../../harness/store/results.ts';

const SECOND = 1e9;
const NODES = ['n1', 'n2', 'n3', 'n4', 'n5'] as const;
const CONCURRENCY = 10;
const KEYS = 5;
const STARTED = '2026-03-01T12:00:00.000Z';

export interface SampleOptions {
  readonly valid: Validity;
  /** Approximate number of client operations. Default 5,000. */
  readonly operations?: number;
  /** Default 1. */
  readonly seed?: number;
}

/** The same options give the same record. */
export function sampleRecord({ valid, operations = 5000, seed = 1 }: SampleOptions): RunRecord {
  const random = createRandom(`run-record/${seed}`);
  const lengthNs = 30 * SECOND;
  const faults = sampleFaults(lengthNs);
  const sampled = sampleHistory(random.fork('history'), operations, lengthNs, faults);
  const stale = valid === false ? plantStaleRead(sampled) : undefined;
  const history = stale?.history ?? sampled;
  const plan = samplePlan(valid, seed, lengthNs);
  return {
    plan,
    results: {
      valid,
      summary: SUMMARIES[String(valid)],
      claims: [
        { property: 'linearizable', checker: 'linearizable', valid, claimed: 'yes' },
        { property: 'one leader a term', checker: 'election-safety', valid: true, claimed: 'yes' },
        { property: 'always available', checker: 'availability', valid: false, claimed: 'no' },
      ],
      checks: sampleChecks(valid, stale?.problems ?? [], history.length),
      faults,
      counts: countOutcomes(history),
      durationNs: lengthNs,
      harnessProblems: [],
    },
    history,
    logs: sampleLogs(random.fork('logs'), faults, lengthNs),
  };
}

/**
 * A failed run with exactly this many operations, about 1,000 a second, under faults that repeat. It is hard on the
 * page: all operations have one key, no value is written twice, and the linearization leads up to the very last read.
 */
export function longRecord(operations: number): RunRecord {
  const random = createRandom('run-record/long');
  const [lengthNs, roundNs] = [operations * 1e6, Math.min(30 * SECOND, operations * 1e6)];
  const faults = Array.from({ length: lengthNs / roundNs }, (_, round) => round * roundNs).flatMap((shift) =>
    sampleFaults(roundNs).map((fault) => ({ ...fault, start: fault.start + shift, end: fault.end + shift })),
  );
  const history = sampleHistory(random.fork('history'), operations * 1.15, lengthNs, faults);
  history.length = pairCalls(history)[operations].invoke.index;
  const checks = sampleChecks(false, [rewriteAsOneRegister(history)], history.length);
  const { results } = sampleRecord({ valid: false, operations: 200 });
  return {
    plan: samplePlan(false, 1, lengthNs),
    results: { ...results, checks, faults, counts: countOutcomes(history), durationNs: lengthNs },
    history,
    logs: sampleLogs(random.fork('logs'), faults, lengthNs),
  };
}

/** Changes keys and values in place, so that each call takes effect when it completes. The last read is stale. */
function rewriteAsOneRegister(history): Problem {
  for (const entry of history) if (entry.key !== undefined) entry.key = 3;
  const done = pairCalls(history).filter(({ completion }) => completion?.type === 'ok');
  done.sort((a, b) => a.completion.index - b.completion.index);
  const [read] = done.splice(done.findLastIndex(({ invoke }) => invoke.f === 'read'));
  read.completion.value = null;
  let state = null;
  const states = done.map(({ invoke, completion }) => {
    invoke.value = { read: null, write: invoke.index, cas: [state, invoke.index] }[invoke.f];
    completion.value = invoke.value ?? state;
    if (invoke.f !== 'read') state = invoke.index;
    return String(state ?? 'nil');
  });
  return {
    title: 'Stale read of key 3',
    explanation: `A read found nothing, although the value was ${state}.`,
    operations: [state, read.invoke.index],
    culprit: read.invoke.index,
    linearization: {
      order: done.map(({ invoke }) => invoke.index),
      states: ['nil'].concat(states),
      stuck: [{ operation: read.invoke.index, why: `not allowed in the state ${state}` }],
    },
  };
}

const SUMMARIES: Readonly<Record<string, string>> = {
  true: 'Every promise that raft makes held while 3 kinds of faults struck it.',
  false:
    'raft claims to be linearizable, and it is not: key 3 was read with a value that was already replaced.',
  unknown: 'Whether raft is linearizable could not be decided: the search ran out of time after 60 s.',
};

function samplePlan(valid: Validity, seed: number, lengthNs: number): TestPlan {
  const broken = valid === false;
  const variant = broken ? ' --variant local-reads' : '';
  return {
    runId: `raft-20260301T120000-${seed}`,
    target: 'raft',
    targetName: 'raft',
    ...(broken
      ? {
          variant: 'local-reads',
          mistake: 'Reads are served from local state by any node that thinks it leads.',
        }
      : {}),
    runtime: 'docker',
    workload: 'kv',
    nemesis: 'partition,kill,pause',
    intervalMs: 5000,
    nodes: NODES,
    concurrency: CONCURRENCY,
    rate: 200,
    timeLimitMs: lengthNs / 1e6,
    operationTimeoutMs: 1000,
    seed: String(seed),
    started: STARTED,
    command:
      `npx splitbrain test raft${variant} --runtime docker --workload kv --nemesis partition,kill,pause ` +
      `--nodes 5 --concurrency 10 --time-limit 30s --seed ${seed}`,
    invocation: { name: 'test' },
    versions: { splitbrain: '0.1.0', node: '24.21.0', engine: ENGINE },
  };
}

function sampleFaults(lengthNs: number): FaultRecord[] {
  const rows = [
    ['partition', 'halves', [...NODES], 'n1 n2 | n3 n4 n5 cut both ways', 0.1, 0.24],
    ['kill', 'one', ['n4'], 'n4 killed', 0.18, 0.3],
    ['pause', 'leader', ['n3'], 'n3 paused, the leader of term 4', 0.36, 0.45],
    ['partition', 'leader', [...NODES], 'n3 | n1 n2 n4 n5 cut both ways, n3 leads', 0.5, 0.66],
    ['kill', 'minority', ['n1', 'n2'], 'n1 n2 killed', 0.72, 0.8],
    ['partition', 'one-way', [...NODES], 'n5 hears nobody, is heard by all', 0.78, 0.92],
  ];
  return rows.map(([family, kind, nodes, description, from, to]) => ({
    family,
    kind,
    description,
    nodes,
    start: Math.round(from * lengthNs),
    end: Math.round(to * lengthNs),
    confirmed: true,
    evidence:
      family === 'partition'
        ? '12 of 12 cut links silent, 8 of 8 others alive'
        : 'the runtime and a probe agree',
    healed: true,
    healEvidence: 'all links answer again',
  }));
}

/** Each thread invokes, waits and completes. A write takes effect when it completes. */
function sampleHistory(random, operations, lengthNs, faults) {
  const history: Operation[] = [];
  const state = new Map<number, number>();
  const gap = (lengthNs * CONCURRENCY) / operations;
  const nemesis = faults
    .flatMap((fault) => [
      { time: fault.start, f: `start-${fault.family}`, value: { kind: fault.kind } },
      { time: fault.end ?? lengthNs, f: `stop-${fault.family}`, value: null },
    ])
    .sort((a, b) => a.time - b.time);
  const threads = Array.from({ length: CONCURRENCY }, (_, index) => {
    return { process: index, next: random.between(0, gap), open: undefined };
  });
  const record = (operation: Omit<Operation, 'index'>): Operation => {
    const entry = { index: history.length, ...operation };
    history.push(entry);
    return entry;
  };
  while (true) {
    const thread = threads.reduce((first, other) => (other.next < first.next ? other : first));
    if (thread.next > lengthNs) return history;
    const time = Math.round(thread.next);
    for (let event = nemesis[0]; event !== undefined && event.time <= time; event = nemesis[0]) {
      record({ time: event.time, process: 'nemesis', type: 'info', f: event.f, value: event.value });
      nemesis.shift();
    }
    if (thread.open === undefined) invoke(thread, time, random, record, faults, gap);
    else complete(thread, time, random, record, state, gap);
  }
}

function invoke(thread, time, random, record, faults, gap) {
  const struck = faults.some((fault) => fault.start <= time && time <= (fault.end ?? time));
  const f = random.pick(['read', 'read', 'write', 'cas']);
  const value: Json =
    f === 'read' ? null : f === 'write' ? random.int(100) : [random.int(100), random.int(100)];
  const node = NODES[thread.process % NODES.length];
  const outcome = struck && random.chance(0.06) ? 'info' : f === 'cas' && random.chance(0.5) ? 'fail' : 'ok';
  const latency = random.exponential(Math.min(gap / 3, (struck ? 60 : 6) * 1e6)) + 300_000;
  const operation = record({
    time,
    process: thread.process,
    type: 'invoke',
    f,
    key: random.int(KEYS),
    value,
    node,
  });
  thread.open = { operation, outcome };
  thread.next = time + (outcome === 'info' ? Math.min(SECOND, gap * 8) : Math.min(SECOND, latency));
}

function complete(thread, time, random, record, state, gap) {
  if (thread.open === undefined) return;
  const { operation, outcome } = thread.open;
  const { index: _, ...entry } = operation;
  thread.open = undefined;
  thread.next = time + random.exponential(gap * 0.35);
  if (outcome === 'info') {
    record({ ...entry, time, type: 'info', error: 'timed out after 1000 ms' });
    thread.process += CONCURRENCY;
  } else if (outcome === 'fail') {
    record({ ...entry, time, type: 'fail', error: 'precondition failed' });
  } else {
    const key = Number(operation.key);
    if (operation.f === 'write') state.set(key, Number(operation.value));
    const value = operation.f === 'read' ? (state.get(key) ?? null) : operation.value;
    record({ ...entry, time, type: 'ok', value });
  }
}

/** Makes a read during the second partition return a value that a completed write has replaced. */
function plantStaleRead(history: readonly Operation[]): { history: Operation[]; problems: Problem[] } {
  const later = history.filter((entry) => entry.time > 16 * SECOND && entry.type === 'ok');
  const read = later.find((entry, place) => {
    return (
      entry.f === 'read' &&
      later.slice(0, place).some((write) => write.f === 'write' && write.key === entry.key)
    );
  });
  const write = later.find((entry) => entry.f === 'write' && entry.key === read?.key);
  if (read === undefined || write === undefined) throw new Error('the sample has no read to make stale');
  const stale = history.map((entry) => (entry.index === read.index ? { ...entry, value: 101 } : entry));
  const near = history.filter((entry) => {
    return (
      entry.key === read.key && entry.type !== 'invoke' && Math.abs(entry.time - read.time) < 0.15 * SECOND
    );
  });
  const key = JSON.stringify(read.key);
  return {
    history: stale,
    problems: [
      {
        title: `Stale read of key ${key}`,
        explanation:
          `Process ${read.process} read 101 from key ${key} on ${read.node}. At that time the value was ` +
          `${JSON.stringify(write.value)}: process ${write.process} had written it, and had its answer, before the ` +
          `read began. No order of the operations explains that, so the history of key ${key} is not linearizable.`,
        operations: [write.index, read.index, ...near.map((entry) => entry.index)].slice(0, 12),
        window: [write.time - 0.05 * SECOND, read.time + 0.05 * SECOND],
      },
      {
        title: `Lost update of key ${key}`,
        explanation: 'A compare-and-set that was acknowledged is missing from every later read.',
        operations: [read.index + 40, read.index + 41],
      },
    ],
  };
}

function sampleChecks(valid: Validity, problems: readonly Problem[], entries: number) {
  const linearizable =
    valid === true
      ? `All ${KEYS} keys are linearizable (${entries} entries).`
      : valid === false
        ? `1 of ${KEYS} keys is not linearizable: key 3.`
        : `4 of ${KEYS} keys are linearizable; the search on key 3 ran out of time.`;
  return [
    {
      checker: 'linearizable',
      valid,
      summary: linearizable,
      problems,
      details: { states: 48_211 },
      tookMs: 412,
    },
    {
      checker: 'election-safety',
      valid: true,
      summary: 'At most one leader in each of 9 terms.',
      problems: [],
      tookMs: 8,
    },
    {
      checker: 'stats',
      valid: true,
      summary: 'Every kind of operation succeeded at least once.',
      problems: [],
      tookMs: 3,
    },
    {
      checker: 'availability',
      valid: false,
      summary: 'No operation succeeded for 1.4 s while the leader was paused.',
      problems: [{ title: 'Unavailable for 1.4 s', explanation: 'No leader was elected meanwhile.' }],
      tookMs: 2,
    },
  ];
}

function sampleLogs(random: Random, faults: readonly FaultRecord[], lengthNs: number) {
  const epoch = Date.parse(STARTED);
  return Object.fromEntries(
    NODES.map((node) => {
      const draws = random.fork(node);
      const entries: LogEntry[] = [{ time: epoch, level: 'info', event: 'started', id: node }];
      for (let ms = 50; ms < lengthNs / 1e6; ms += draws.exponential(150)) {
        const struck = faults.some((fault) => fault.start < ms * 1e6 && ms * 1e6 < (fault.end ?? 0));
        const time = epoch + Math.round(ms);
        if (struck && draws.chance(0.2)) {
          entries.push({ time, level: 'warn', event: 'election-started', term: Math.floor(ms / 3000) });
        } else if (struck && draws.chance(0.02)) {
          entries.push({ time, level: 'error', event: 'append-refused', reason: 'log mismatch at 812' });
        } else {
          entries.push({ time, level: 'debug', event: 'heartbeat', commit: Math.floor(ms / 8) });
        }
      }
      return [node, entries];
    }),
  );
}
