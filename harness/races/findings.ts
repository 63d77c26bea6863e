/**
 * Collects the anomalies of a search by their causes. An anomaly is only a suspicion: thousands of trials on one start
 * of an application may leave something behind that an undo does not reach. It becomes a finding when it occurs again
 * after a fresh start, against serial runs from that start.
 */
import { getOrInsert } from '../base/collections.ts';
import { withOrigins } from '../external/origins/tracer.ts';
import type { Anomaly, RaceDoubt, RaceFinding } from '../history/external/races.ts';
import { describeViolation } from './invariants.ts';
import { judgeBreak, judgeSchedule } from './judge/judge.ts';
import type { Noise } from './judge/noise.ts';
import { type Plan, isBreak } from './sending.ts';
import type { Care, Stage, Trial } from './stage.ts';
import { USUAL_CAUSES, findDifference } from './survey.ts';
import { namePair } from './tally.ts';

/** Once a held request is released, both run freely, so a schedule need not end alike each time. */
const TRIES = 3;

/** A trial with the serial runs that it is compared with. */
export interface Case {
  readonly plan: Plan;
  readonly care: Care;
  readonly trial: Trial;
  /** Empty for a single request. */
  readonly orders: readonly Trial[];
  readonly alone: readonly Trial[];
}

interface Cause {
  readonly anomaly: Anomaly;
  /** The lists of requests that have shown it. */
  readonly pairs: Map<string, readonly string[]>;
  /** Those that have not been repeated yet. */
  cases: Case[];
  finding?: Omit<RaceFinding, 'pairs'>;
  hasFailedToRepeat?: boolean;
}

const nameAnomaly = ({ severity, kind, origin }: Anomaly): string => [severity, kind, origin].join('\n');

export class Findings {
  readonly #causes = new Map<string, Cause>();
  readonly #noise: Noise;
  readonly #onFinding: (finding: RaceFinding) => void;

  constructor(noise: Noise, onFinding: (finding: RaceFinding) => void) {
    this.#noise = noise;
    this.#onFinding = onFinding;
  }

  get confirmed(): RaceFinding[] {
    return this.#listCauses().flatMap(({ finding, pairs }) =>
      finding === undefined ? [] : { ...finding, pairs: [...pairs.values()] },
    );
  }

  /** One for each pair with a failure that was not confirmed. */
  get doubts(): RaceDoubt[] {
    return [...this.#causes.values()].flatMap(({ anomaly, finding, pairs, hasFailedToRepeat }) => {
      if (finding !== undefined || anomaly.severity !== 'failure') return [];
      const why = hasFailedToRepeat
        ? `That did not occur again after a fresh start. ${USUAL_CAUSES}.`
        : 'The search ended before it could repeat that.';
      return [...pairs.values()].map((requests) => ({ requests, sentence: `${anomaly.sentence}. ${why}` }));
    });
  }

  get hasPending(): boolean {
    return this.#listPending().length > 0;
  }

  /** Whether the case shows an anomaly that no case has shown before. */
  isNew(found: Case): boolean {
    return this.#judge(found).some((anomaly) => !this.#causes.has(nameAnomaly(anomaly)));
  }

  add(found: Case): void {
    const { requests } = found.trial;
    for (const anomaly of this.#judge(found)) {
      const cause = getOrInsert(this.#causes, nameAnomaly(anomaly), (): Cause => ({
        anomaly,
        pairs: new Map(),
        cases: [],
      }));
      cause.pairs.set(namePair(requests), requests);
      if (cause.finding === undefined) cause.cases.push(found);
    }
  }

  /** Repeats the pending anomalies. The stage has just started, in the state in which they were found. */
  async confirm(stage: Stage): Promise<void> {
    const pending = this.#listPending();
    for (let round = 0; round < TRIES; round++)
      for (const cause of pending.filter(({ finding }) => finding === undefined))
        await this.#repeat(cause, cause.cases[round % cause.cases.length], stage);
    this.#listPending();
    for (const cause of pending) Object.assign(cause, { cases: [], hasFailedToRepeat: true });
  }

  /** The trial comes first, so that nothing that its serial runs leave behind can cause it. */
  async #repeat(cause: Cause, { plan, care: usual, trial: { requests } }: Case, stage: Stage): Promise<void> {
    const care = { ...usual, isCareful: true };
    const [trial, locate] = await withOrigins(stage.cluster, () => stage.run(requests, plan, care));
    const serial = await runSerially(requests, care, stage);
    const later = await runSerially(requests, care, stage);
    const differs = (kind: keyof typeof serial): boolean =>
      serial[kind].some((run, at) => findDifference([run, later[kind][at]], this.#noise) !== undefined);
    if (differs('alone') || differs('orders')) return;
    const anomalies = this.#judge({ plan, care, trial, ...serial });
    const anomaly = anomalies.find((one) => nameAnomaly(one) === nameAnomaly(cause.anomaly));
    if (anomaly === undefined) return;
    const { outcomes, statements, sent } = trial;
    const places = locate(sent);
    const placed = statements.map((statement, at) => {
      const place = places.at(at);
      return { ...statement, ...(place && { place }) };
    });
    cause.finding = { ...anomaly, requests, outcomes, statements: placed };
    this.#onFinding({ ...cause.finding, pairs: [...cause.pairs.values()] });
  }

  /** Noise that was learned after an anomaly may explain it, or give it another name. */
  #listPending(): Cause[] {
    const isPending = ({ finding, cases }: Cause): boolean => finding === undefined && cases.length > 0;
    for (const [name, cause] of [...this.#causes].filter(([, one]) => isPending(one))) {
      if (cause.cases.some((found) => this.#judge(found).map(nameAnomaly).includes(name))) continue;
      this.#causes.delete(name);
      for (const found of cause.cases) this.add(found);
    }
    return this.#listCauses().filter(isPending);
  }

  /** A warning whose pairs all fail is another symptom of their race. */
  #listCauses(): Cause[] {
    const causes = [...this.#causes.values()];
    const isFailure = ({ anomaly }: Cause): boolean => anomaly.severity === 'failure';
    const failing = new Set(causes.filter(isFailure).flatMap(({ pairs }) => [...pairs.keys()]));
    return causes.filter(
      (cause) => isFailure(cause) || [...cause.pairs.keys()].some((pair) => !failing.has(pair)),
    );
  }

  #judge({ plan, trial, orders, alone }: Case): Anomaly[] {
    const how = describePlan(plan, trial.requests);
    const ofData = isBreak(plan)
      ? judgeBreak(trial, alone[0], this.#noise)
      : plan.point && judgeSchedule(trial, { orders, alone: [alone[0], alone[1]] }, this.#noise);
    const crashes = trial.hasCrashed ? [describeCrash(plan, how)] : [];
    const ofInvariants = trial.violations.map((violation) => describeViolation(violation, how));
    if (ofData?.severity !== 'failure') return [...(ofData ? [ofData] : []), ...ofInvariants, ...crashes];
    // The race is the cause, and its name stays the same when somebody adds an invariant.
    const violated = trial.violations.map(({ invariant }) => `. That violates the invariant "${invariant}"`);
    return [{ ...ofData, sentence: ofData.sentence + violated.join('') }, ...crashes];
  }
}

/** The orders in which the requests can begin. */
export function listOrders([first, second]: readonly string[]): number[][] {
  return first === second
    ? [[0, 1]]
    : [
        [0, 1],
        [1, 0],
      ];
}

async function runSerially(
  names: readonly string[],
  care: Care,
  stage: Stage,
): Promise<Pick<Case, 'orders' | 'alone'>> {
  const alone: Trial[] = [];
  const orders: Trial[] = [];
  for (const name of names) alone.push(await stage.run([name], { order: [0] }, care));
  if (names.length === 2)
    for (const order of listOrders(names)) orders.push(await stage.run(names, { order }, care));
  return { alone, orders };
}

function describePlan(plan: Plan, requests: readonly string[]): string {
  const [first, second] = plan.order.map((position) => requests[position]);
  if (requests.length === 1) return isBreak(plan) ? `${first} with a broken connection` : `${first} alone`;
  return plan.point === undefined ? `${first} and then ${second}` : `${requests.join(' and ')} at once`;
}

function describeCrash(plan: Plan, trial: string): Anomaly {
  return {
    severity: 'warning',
    kind: 'crash',
    origin: isBreak(plan) ? `connection to ${plan.point?.service}` : '',
    sentence: `${trial} made an instance exit`,
    remedy: isBreak(plan)
      ? "Handle the errors of the driver's connections, also of one that is taken from a pool."
      : 'Catch the error, and respond with it.',
    rows: [],
  };
}
