/**
 * The leads for an application, where each try costs a start of databases and instances. Its bugs need few requests, so
 * a lead has only those that the problem names, or those and what they may depend on.
 *
 * Without the other requests, the pools and the delays differ, and a race does not simply repeat. So each set of
 * requests gets several timings. The leads are in the order of their chances, since they all cost about the same.
 */
import { getOrInsert } from '../../base/collections.ts';
import { listScalars } from '../../base/json.ts';
import type { ScheduledFault } from '../../run/faults/schedule.ts';
import { isShortList } from '../../run/repro/recipe.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { type Clues, type FailedRun, type Step, around, distinct, endOf, readClues } from './clues.ts';
import { withFaults } from './simplify/faults.ts';
import { lengthOf, mapTimes } from './simplify/times.ts';

/** Time for a fault to begin, and for a request to end on an instance that has not served one yet. */
const MARGIN_MS = 250;
/** If a problem names more requests, or has more in flight, the last ones count. */
const CULPRITS_MAX = 8;
/** Each statement is late by up to this much. That outweighs what a cold instance or a new connection costs. */
const DELAY_MS = 100;

/**
 * None if the problem has no time, or if the scenario has no list of operations.
 *
 * @param seeds for more tries of the leads with faults, which affect other statements under each seed
 */
export function listRequestLeads(run: FailedRun, seeds: readonly string[]): Scenario[] {
  const clues = readClues(run, Infinity);
  const culprits = clues === undefined ? [] : findCulprits(clues, run).slice(-CULPRITS_MAX);
  if (clues === undefined || culprits.length === 0) return [];
  const { steps, faults, named, to } = clues;
  const withCulprits = (others: readonly Step[]): Step[] =>
    steps.filter((step) => culprits.includes(step) || others.includes(step));
  const isRelated = (step: Step): boolean => culprits.some((culprit) => countShared(step, culprit) > 0);
  const needed = culprits.flatMap((culprit) => findDependencies(culprit, steps));
  // An earlier request of the same function often prevents the bug: what it has created is refused the next time.
  const preparing = needed.filter(({ operation }) =>
    culprits.every((one) => one.operation.f !== operation.f),
  );
  const few = [[], preparing.filter(isRelated), preparing, needed].map(withCulprits);
  const many = withCulprits(steps.filter((step) => step.call.completion?.type !== 'fail' && isRelated(step)));

  const touching = faults.filter(({ start, end }) =>
    culprits.some(
      ({ operation, call }) => end >= operation.at && start <= (named.length > 0 ? endOf(call) : to),
    ),
  );
  // A fault of statements takes its first occasion. To reach a later statement, it needs other requests before.
  const isBeside = ({ operation: { f, at } }: Step): boolean =>
    touching.some(({ start }) => start <= at) &&
    culprits.some(({ operation }) => operation.f === f && at <= operation.at);
  const beside = withCulprits(steps.filter(isBeside).slice(-CULPRITS_MAX));
  const list = (kept: readonly Step[]): Scenario => listAlone(run.scenario, kept, steps);
  const asRan = (kept: readonly Step[], during = touching): Scenario => trim(withFaults(list(kept), during));
  const together = (kept: readonly Step[]): Scenario => trim(list(startTogether(kept)));
  const isRace = groupOverlapping(culprits).length < culprits.length;
  // An instance that has served nothing yet falls behind by more than the delays, so all requests also go to one.
  const instances = isRace ? [undefined, culprits[0].call.completion?.node] : [];
  const delayed = (kept: readonly Step[]): Scenario[] =>
    instances.map((node) => withDelays(trim(listAlone(run.scenario, startTogether(kept), steps, node))));
  const byChance = (kept: readonly Step[]): Scenario[] => [
    ...delayed(kept),
    ...(touching.length > 0 ? [asRan(kept)] : []),
  ];
  const repeated = [
    ...byChance(culprits),
    ...delayed(few[1]),
    ...(touching.length > 0 ? [asRan(beside)] : []),
  ];
  return distinct([
    ...few.flatMap((kept) => [together(kept), ...byChance(kept)]),
    asRan(culprits, []),
    asRan(culprits, around(culprits, faults)),
    asRan(beside),
    asRan(many),
    ...seeds.flatMap((seed) => repeated.map((lead) => ({ ...lead, seed }))),
  ]).filter(isShortList);
}

/** An uncaught error names no request. It comes from one that its node was serving, or had served last. */
function findCulprits({ steps, named, from }: Clues, { problem: { nodes } }: FailedRun): readonly Step[] {
  if (named.length > 0) return named;
  const own = steps.filter(({ call }) => nodes?.includes(call.completion?.node ?? '') ?? true);
  const inFlight = own.filter(({ call }) => endOf(call) >= from);
  return inFlight.length > 0 ? inFlight : own.slice(-1);
}

/** The number of keys and values of `later` that the step has sent too, or has got in its response. */
function countShared({ operation: { key = null, value }, call }: Step, later: Step): number {
  const own = listScalars([key, value, call.completion?.value ?? null]).map(([, text]) => text);
  const used = listScalars([later.operation.key ?? null, later.operation.value]);
  return used.filter(([, text]) => own.includes(text)).length;
}

/**
 * One earlier request of each function: the last of those that have most in common with the culprit. That may be
 * nothing, because ids also travel through `state`, cookies and the database, where no history shows them.
 */
function findDependencies(culprit: Step, steps: readonly Step[]): Step[] {
  const { thread, at } = culprit.operation;
  const earlier = steps.filter(({ call }) => call.completion?.type === 'ok' && endOf(call) <= at);
  const score = (step: Step): number =>
    countShared(step, culprit) || (step.operation.thread === thread ? 0.5 : 0);
  return [...Map.groupBy(earlier, ({ operation }) => operation.f).values()].map((alike) =>
    alike.reduce((best, step) => (score(step) >= score(best) ? step : best)),
  );
}

/** Each group has requests that ran at the same time as another of the group. */
function groupOverlapping(steps: readonly Step[]): Step[][] {
  const groups: Step[][] = [];
  for (const step of steps) {
    const last = groups.at(-1);
    if (last?.some(({ call }) => endOf(call) > step.operation.at)) last.push(step);
    else groups.push([step]);
  }
  return groups;
}

/** Requests that overlapped start at the same instant, and the others one after another. */
function startTogether(steps: readonly Step[]): Step[] {
  return groupOverlapping(steps).flatMap((group, place) =>
    group.map(({ operation, call }) => ({ call, operation: { ...operation, at: place * MARGIN_MS } })),
  );
}

/**
 * Only these requests, without faults. A client stays with its instance, so each gets the first free one there.
 *
 * @param node the instance for all requests, in place of their own
 */
function listAlone(scenario: Scenario, kept: readonly Step[], all: readonly Step[], node?: string): Scenario {
  const nodes = new Map(all.map(({ operation, call }) => [operation.thread, call.completion?.node]));
  const free = [...nodes.keys()].sort((a, b) => a - b);
  const takeThread = (thread: number): number =>
    free.splice(
      free.findIndex((other) => nodes.get(other) === (node ?? nodes.get(thread))),
      1,
    )[0];
  const threads = new Map<number, number>();
  const operations = kept.map(({ operation }) => ({
    ...operation,
    thread: getOrInsert(threads, operation.thread, () => takeThread(operation.thread)),
  }));
  const concurrency = Math.max(...threads.values()) + 1;
  return { ...scenario, operations, concurrency, faults: [], progressLimitMs: 0 };
}

/** The same distances, without the idle time before the first step. The run ends with its last step. */
function trim(scenario: Scenario): Scenario {
  const { operations = [], faults, operationTimeoutMs } = scenario;
  const firstMs = Math.min(operations[0].at, ...faults.map(({ start }) => start));
  const moved = mapTimes(scenario, (ms) => Math.round(1000 * (ms - firstMs)) / 1000);
  return {
    ...moved,
    timeLimitMs: Math.ceil(lengthOf({ ...moved, timeLimitMs: Infinity })) + operationTimeoutMs,
  };
}

/** Slow statements widen the window of a race. Requests then take longer, so they get more time. */
function withDelays(scenario: Scenario): Scenario {
  const slow = mapTimes(scenario, (ms) => MARGIN_MS + 4 * ms);
  const parameters = { aim: 'all', nodes: scenario.nodes, share: 1, delayMs: DELAY_MS };
  const plan = { family: 'statements', kind: 'delay', parameters };
  const fault: ScheduledFault = { id: 0, start: 0, end: lengthOf(slow) + 4 * MARGIN_MS, plan };
  return trim({ ...slow, faults: [fault] });
}
