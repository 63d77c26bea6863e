/**
 * The leads of a simulated failure, for every checker. They zoom in on the evidence in two dimensions: which operations
 * stay (those that the problem cites, those on their keys, or all), and how much time stays around them.
 *
 * Each lead comes in two forms. *In place*, it keeps its seed, its times and all earlier faults. Random draws depend on
 * the moment (simulator/moment-random.ts), so such a run stays close to the failed one, and often fails at once.
 * *Moved* to time 0, it is a new run that needs luck. But it is cheap, so it can be tried under many seeds.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Kind } from '../../run/kind.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Evidence } from '../evaluate/evaluate.ts';
import { recordedOf, timedOf } from '../evaluate/recorded.ts';
import { BOLD, type Clues, type Step, endOf, listRecent, pickTimedProblem, readClues } from './excerpt.ts';
import { withFaults } from './simplify/faults.ts';
import { endedAt, startedAt } from './simplify/times.ts';
import { estimateCost, stepsOf } from './size.ts';

/** How much time stays before the evidence, and after evidence that does not say when the violation occurred. */
const AROUND_MS = [500, 2000, 8000, 32_000, Infinity];
/** Time after the violation, in which its operations end. */
const AFTER_MS = 100;
/** A generated lead begins this long before the evidence. */
const GENERATED_MS = 2500;
/** The lengths of a server's further generated leads. Its elections and timeouts may take seconds. */
const SERVER_LENGTHS_MS = [4000, 8000, 16_000];
/** The operations of a generated lead: a share of the whole run's, within limits. */
const FEW = { share: 0.05, least: 50, most: 300 };
/** A lead is worth a try if it has at most this share of the cost of its run, or of its operations and faults. */
const SHARE_MAX = 0.7;
/** A lead in place fails about as often as this many tries of a moved one. */
const IN_PLACE_WORTH = 10;

export interface Leads {
  readonly inPlace: readonly Scenario[];
  readonly moved: readonly Scenario[];
  /** The cost of the run that has these leads. */
  readonly cost: number;
}

/** Undefined if the check names no problem. */
export function findLeads(
  scenario: Scenario,
  { problems, startedMs, kind, ...run }: Evidence,
): Leads | undefined {
  const problem = pickTimedProblem(problems, startedMs);
  return problem && zoomIn(readClues({ ...run, scenario, problem, accesses: [] }, kind), kind);
}

export function zoomIn(clues: Clues, kind: Kind['name']): Leads {
  const { scenario, history, problem, steps, ofKeys, from, cut } = clues;
  const recorded = recordedOf(clues);
  const whole = timedOf({ scenario: recorded, history }) ?? recorded;
  // A problem in the nodes' logs cites no operation. It began with one of those that were in flight.
  const named =
    clues.named.length > 0 ? clues.named : steps.filter((step) => step.at <= from && endOf(step) >= from);
  const firstMs = Math.min(named.at(0)?.at ?? from, whole.timeLimitMs);
  const inPlace: Scenario[] = [];
  const moved = [named, listRecent(clues)].flatMap((kept) => cut(kept, undefined, BOLD));
  const hasTime = problem.window !== undefined || steps.length > 0;
  for (const aroundMs of hasTime ? AROUND_MS : []) {
    const startMs = Math.max(0, Math.floor(firstMs - aroundMs));
    const ended = endedAt(whole, Math.min(whole.timeLimitMs, Math.ceil(findEnd(clues, named, aroundMs))));
    for (const kept of [named, ofKeys, steps]) {
      const near = kept.filter(({ at }) => at >= startMs && at < ended.timeLimitMs);
      const lead = { ...ended, operations: near.map(({ operation }) => operation) };
      inPlace.push(lead);
      moved.push(startedAt(lead, startMs));
    }
  }
  const cost = estimateCost(whole);
  const isSmall = (lead: Scenario): boolean =>
    estimateCost(lead) <= SHARE_MAX * cost ||
    (lead.operations !== undefined && stepsOf(lead) <= SHARE_MAX * stepsOf(whole));
  const select = (leads: readonly Scenario[]): Scenario[] =>
    leads
      .filter(isSmall)
      .filter((lead, place, all) => all.findIndex((other) => isDeepStrictEqual(other, lead)) === place);
  const generated = (scenario.operations ?? scenario.steps) === undefined ? listGenerated(clues, kind) : [];
  return {
    inPlace: select(inPlace),
    // The test of progress would add a fault.
    moved: select([...moved, ...generated].map((lead) => ({ ...lead, progressLimitMs: 0 }))),
    cost,
  };
}

/** The run until its violation, which nearly always fails. */
export function cutAtViolation({ scenario, to }: Clues): Scenario {
  return endedAt(scenario, Math.min(scenario.timeLimitMs, Math.ceil(to + AFTER_MS)));
}

/**
 * The time of the violation, if the evidence has it. Final operations only show damage that was done earlier: at some
 * time after the last operation that the problem cites.
 */
function findEnd({ recorded, problem, to }: Clues, named: readonly Step[], aroundMs: number): number {
  const isCertain = problem.culprit !== undefined || problem.operations === undefined;
  if (isCertain && to < recorded.timeLimitMs) return to + AFTER_MS;
  return (named.length === 0 ? to : endOf(named[named.length - 1])) + aroundMs;
}

/** A listed operation is sent whatever the earlier ones returned. Only a generator follows its workload's protocol. */
function listGenerated(clues: Clues, kind: Kind['name']): Scenario[] {
  const { operations = [] } = clues.recorded;
  // Stalls would prolong a run.
  const { stallMs: _stall, overtimes: _overtimes, ...brief } = cutAtViolation(clues);
  const count = Math.min(FEW.most, Math.max(FEW.least, Math.ceil(FEW.share * operations.length)));
  const thin = (sinceMs: number): Scenario => {
    const rest = startedAt(brief, Math.max(0, Math.floor(sinceMs)));
    return { ...rest, rate: Math.min(rest.rate ?? Infinity, Math.ceil((1000 * count) / rest.timeLimitMs)) };
  };
  const endMs = brief.timeLimitMs;
  const calm = withFaults(endedAt(brief, Math.min(endMs, Math.ceil(operations.at(count)?.at ?? endMs))), []);
  return [
    calm,
    thin(Math.min(clues.from, endMs) - GENERATED_MS),
    ...(kind === 'server' ? SERVER_LENGTHS_MS.map((ms) => thin(endMs - ms)) : []),
    thin(0),
  ];
}

/**
 * The tries of these leads, until they have cost as much as this many repetitions of their run. All leads get equal
 * effort, so a cheap one is tried under many seeds before a costly one is tried at all (Levin's universal search).
 */
export function* scheduleTries({ inPlace, moved, cost }: Leads, repetitions: number): Generator<Scenario> {
  const queue = [
    ...inPlace.map((lead) => ({ lead, tries: 0, due: estimateCost(lead) / IN_PLACE_WORTH, isOnce: true })),
    ...moved.map((lead) => ({ lead, tries: 0, due: estimateCost(lead), isOnce: false })),
  ];
  for (let spent = 0; spent < repetitions * cost;) {
    const next = queue.sort((a, b) => a.due - b.due).at(0);
    if (next === undefined) return;
    const { lead, tries, isOnce } = next;
    yield tries === 0 ? lead : { ...lead, seed: String(tries) };
    spent += estimateCost(lead);
    next.tries++;
    next.due += estimateCost(lead);
    if (isOnce) queue.shift();
  }
}
