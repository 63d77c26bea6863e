/**
 * Collects the anomalies of a search by their names. An anomaly is only a suspicion: thousands of trials on one start
 * of an application may leave something behind that an undo does not reach. It becomes a finding when it occurs again
 * after a fresh start, against serial runs from that start.
 */
import { getOrInsert } from '../base/collections.ts';
import { withOrigins } from '../external/origins/tracer.ts';
import type { CodePlace } from '../history/code-place.ts';
import type { Anomaly, RaceDoubt, RaceFinding } from '../history/external/races.ts';
import { withExceptions } from './exception.ts';
import { type Sighting, findCause, isFailure, nameAnomaly } from './grouping.ts';
import { describeViolation } from './invariants.ts';
import { runOtherOrders } from './jobs/orders.ts';
import { matchStatements } from './judge/bookkeeping.ts';
import type { Knowledge } from './judge/comparison.ts';
import { judgeFault } from './judge/fault.ts';
import { judgeSchedule } from './judge/judge.ts';
import { judgeOwnJobs } from './judge/own-jobs.ts';
import { judgeOrder } from './judge/responses.ts';
import { describeFault } from './observation.ts';
import type { Scene } from './requests.ts';
import { toFormerName } from './selection.ts';
import type { Plan } from './sending.ts';
import { type Care, type Stage, type Trial, USUAL_CAUSES } from './stage.ts';
import { repeat } from './survey.ts';
import { namePair } from './tally.ts';

/** Once a held request is released, both run freely, so a schedule need not end alike each time. */
const TRIES = 3;
const NOT_SENT_AGAIN =
  "Its test did not send those requests again. The tests' logs in the run's directory may say why.";

/** A trial with the serial runs that it is compared with. */
export interface Case {
  readonly plan: Plan;
  readonly care: Care;
  readonly trial: Trial;
  /** Empty for a single request. */
  readonly orders: readonly Trial[];
  /** See jobs/orders.ts. */
  readonly otherOrders?: readonly Trial[];
  readonly alone: readonly Trial[];
}

interface Suspicion extends Sighting {
  /** Those that have not been repeated yet. */
  cases: Case[];
  finding?: Omit<RaceFinding, 'pairs'>;
  whyUnconfirmed?: string;
  /** Whether the search has left its starting state. The noise of another state must not explain it away. */
  isFinal?: boolean;
}

export class Findings {
  readonly #suspicions = new Map<string, Suspicion>();
  /** By `nameHeld`: the tables and invariants of a request's races with its own jobs. Pairs only show them again. */
  readonly #ownRaces = new Map<string, Set<string>>();
  readonly #knowledge: Knowledge;
  readonly #onFinding: (finding: RaceFinding) => void;

  constructor(knowledge: Knowledge, onFinding: (finding: RaceFinding) => void) {
    this.#knowledge = knowledge;
    this.#onFinding = onFinding;
  }

  get confirmed(): RaceFinding[] {
    return [...this.#suspicions.values()].flatMap((suspicion) => this.#toFinding(suspicion) ?? []);
  }

  /** One for each pair with a failure that was not confirmed. */
  get doubts(): RaceDoubt[] {
    return [...this.#suspicions.values()].flatMap(({ anomaly, finding, pairs, whyUnconfirmed }) => {
      if (finding !== undefined || anomaly.severity !== 'failure') return [];
      const why = whyUnconfirmed ?? 'The search ended before it could repeat that.';
      return [...pairs.values()].map((requests) => ({ requests, sentence: `${anomaly.sentence}. ${why}` }));
    });
  }

  /** The anomalies that wait to be repeated. */
  listUnconfirmed(severity?: Anomaly['severity']): Anomaly[] {
    return this.#listPending(severity).map(({ anomaly }) => anomaly);
  }

  /** Whether the case shows an anomaly that no case has shown before. */
  isNew(found: Case): boolean {
    return this.#judge(found).some((anomaly) => !this.#suspicions.has(nameAnomaly(anomaly)));
  }

  isWrong(found: Case): boolean {
    return this.#judge(found).length > 0;
  }

  add(found: Case): void {
    const { requests } = found.trial;
    const anomalies = this.#judge(found);
    for (const anomaly of anomalies) {
      const suspicion = getOrInsert(this.#suspicions, nameAnomaly(anomaly), (): Suspicion => ({
        anomaly,
        pairs: new Map(),
        cases: [],
        isOfFault: found.plan.fault !== undefined,
        follows: nameAnomaly(anomalies[0]),
      }));
      if (requests.length === 1 && isHold(found.plan) && anomaly.severity === 'failure')
        getOrInsert(this.#ownRaces, nameHeld(found), () => new Set()).add(anomaly.table ?? anomaly.origin);
      if (anomaly === anomalies[0]) suspicion.follows = undefined;
      suspicion.pairs.set(namePair(requests), requests);
      if (suspicion.finding === undefined && !suspicion.cases.includes(found)) suspicion.cases.push(found);
    }
  }

  /** Call before the search goes on to another starting state while anomalies are pending. */
  postpone(): void {
    for (const suspicion of this.#listPending()) suspicion.isFinal = true;
  }

  /** For each pending anomaly, the tests that have shown it. */
  listSources(): NonNullable<Scene['source']>[][] {
    return this.#listPending().map(({ cases }) => cases.flatMap(({ trial }) => trial.source ?? []));
  }

  /** Repeats the pending anomalies of a scene. The stage has just started, and has entered that scene. */
  async confirm(stage: Stage, { source, requests }: Scene): Promise<void> {
    const isOwn = ({ trial }: Case): boolean =>
      trial.source?.id === source?.id && trial.requests.every((name) => name in requests);
    const pending = this.#listPending().filter(({ cases }) => cases.some(isOwn));
    for (const group of [pending.filter(isFailure), pending.filter((one) => !isFailure(one))])
      for (let round = 0; round < TRIES; round++) {
        const repeated = new Set<Case>();
        for (const { finding, cases } of group) {
          const own = cases.filter(isOwn);
          const found = own[round % own.length];
          if (finding === undefined && !repeated.has(found)) await this.#repeat(found, stage);
          repeated.add(found);
        }
      }
    this.#listPending();
    for (const suspicion of pending)
      Object.assign(suspicion, {
        cases: suspicion.cases.filter((one) => !isOwn(one)),
        whyUnconfirmed: `That did not occur again after a fresh start. ${USUAL_CAUSES}.`,
      });
  }

  /** Call if no fresh start has come to the states of the pending anomalies again. */
  giveUp(): void {
    for (const suspicion of this.#listPending())
      Object.assign(suspicion, { cases: [], whyUnconfirmed: NOT_SENT_AGAIN });
  }

  /** The trial comes first, so that nothing that its serial runs leave behind can cause it. */
  async #repeat({ plan, care: usual, trial: { requests } }: Case, stage: Stage): Promise<void> {
    const care = { ...usual, isCareful: true };
    const [[trial, locate], exceptions] = await withExceptions(
      stage.cluster,
      () => withOrigins(stage.cluster, () => stage.run(requests, plan, care)),
      ([{ instances, outcomes }]) =>
        plan.fault !== undefined || stage.isInTests
          ? []
          : instances.filter((_, at) => outcomes[at].type === 'failed'),
    );
    const serial = await runSerially(requests, care, stage, this.#knowledge);
    if (serial === undefined) return;
    const outcomes = trial.outcomes.map((outcome, at) => {
      const exception = outcome.type === 'failed' ? exceptions.get(trial.instances[at]) : undefined;
      return { ...outcome, ...(exception !== undefined && { exception }) };
    });
    const places = plan.fault === 'kill' ? await locateUsual(trial, care, stage) : locate(trial.sent);
    const statements = trial.statements.map((statement, at) => {
      const place = places.at(at);
      return { ...statement, ...(place && { place }) };
    });
    const otherOrders = isHold(plan) ? await runOtherOrders(serial, care, stage, this.#knowledge.noise) : [];
    for (const anomaly of this.#judge({ plan, care, trial, otherOrders, ...serial })) {
      const suspicion = this.#suspicions.get(nameAnomaly(anomaly));
      if (suspicion === undefined || suspicion.finding !== undefined) continue;
      suspicion.finding = {
        ...addFormerRoute(anomaly, requests),
        requests,
        outcomes,
        statements,
        ...(trial.source && { test: trial.source.test }),
      };
      this.#onFinding(this.#toFinding(suspicion) as RaceFinding);
    }
  }

  #toFinding(suspicion: Suspicion): RaceFinding | undefined {
    const { finding, pairs } = suspicion;
    const confirmed = [...this.#suspicions.values()].filter(
      (one) => one.finding !== undefined || one === suspicion,
    );
    const { kind, origin } = findCause(suspicion, confirmed).anomaly;
    const isCause = kind === finding?.kind && origin === finding.origin;
    return (
      finding && { ...finding, pairs: [...pairs.values()], ...(!isCause && { cause: { kind, origin } }) }
    );
  }

  /** What was learned after an anomaly may explain it, or give it another name. */
  #listPending(severity?: Anomaly['severity']): Suspicion[] {
    const isPending = ({ anomaly, finding, cases }: Suspicion): boolean =>
      finding === undefined && cases.length > 0 && anomaly.severity === (severity ?? anomaly.severity);
    const open = [...this.#suspicions].filter(([, one]) => isPending(one) && !one.isFinal);
    for (const [name, { cases }] of open) {
      if (cases.some((found) => this.#judge(found).map(nameAnomaly).includes(name))) continue;
      this.#suspicions.delete(name);
      for (const found of cases) this.add(found);
    }
    return [...this.#suspicions.values()].filter(isPending);
  }

  /** The cause comes first. */
  #judge(found: Case): Anomaly[] {
    const { plan, trial, alone } = found;
    const how = describePlan(plan, trial.requests);
    const anomalies = [
      ...this.#judgeData(found),
      ...trial.violations.map((violation) => describeViolation(violation, how)),
      ...(trial.hasCrashed ? [describeCrash(plan, how)] : []),
      ...(plan.order.length === 2 && !plan.point ? judgeOrder(trial, plan.order, alone) : []),
    ];
    const ownRaces =
      isHold(plan) && plan.order.length === 2 ? this.#ownRaces.get(nameHeld(found)) : undefined;
    return anomalies
      .filter(({ table, origin }) => ownRaces?.has(table ?? origin) !== true)
      .sort((a, b) => Number(a.severity === 'warning') - Number(b.severity === 'warning'));
  }

  #judgeData(found: Case): Anomaly[] {
    const { plan, trial, orders, otherOrders = [], alone } = found;
    if (plan.point === undefined) return [];
    if (plan.fault !== undefined) return judgeFault(trial, alone[0], this.#knowledge, plan.fault);
    if (plan.order.length === 1) return judgeOwnJobs(trial, [alone[0], ...otherOrders], this.#knowledge);
    return judgeSchedule(trial, { orders: [...orders, ...otherOrders], alone }, this.#knowledge);
  }
}

export const isHold = ({ point, fault }: Plan): boolean => point !== undefined && fault === undefined;

function nameHeld({ plan: { order, point }, trial }: Case): string {
  return `${point?.isLate === true ? 'job' : 'request'} ${trial.requests[order[0]]}`;
}

export function addFormerRoute(anomaly: Anomaly, requests: readonly string[]): Anomaly {
  const { kind, origin, formerNames = [] } = anomaly;
  const former = requests.includes(origin) ? toFormerName(origin) : origin;
  return former === origin
    ? anomaly
    : { ...anomaly, formerNames: [...formerNames, { kind, origin: former }] };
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

/** A statement gets its line with its reply, which a killed process never reads. So a run without the kill tells. */
async function locateUsual(
  { requests, sent }: Trial,
  care: Care,
  stage: Stage,
): Promise<(CodePlace | undefined)[]> {
  const [usual, locate] = await withOrigins(stage.cluster, () => stage.run(requests, { order: [0] }, care));
  const places = new Map(locate(usual.sent).map((place, at) => [usual.sent[at], place]));
  return matchStatements(sent, usual.sent).map((one) => one && places.get(one));
}

/** Undefined if one of the runs does not repeat. */
async function runSerially(
  names: readonly string[],
  care: Care,
  stage: Stage,
  { noise }: Knowledge,
): Promise<Pick<Case, 'orders' | 'alone'> | undefined> {
  const distinct = [...new Set(names)];
  const plans = [
    ...distinct.map((name) => [[name], { order: [0] }] as const),
    ...(names.length === 2 ? listOrders(names).map((order) => [names, { order }] as const) : []),
  ];
  const runs: Trial[] = [];
  for (const [requests, plan] of plans) runs.push(await stage.run(requests, plan, care));
  for (const [at, [, plan]] of plans.entries())
    if ((await repeat(runs[at], plan, care, { stage, noise })) !== undefined) return undefined;
  return { alone: names.map((name) => runs[distinct.indexOf(name)]), orders: runs.slice(distinct.length) };
}

function describePlan(plan: Plan, requests: readonly string[]): string {
  const [first, second] = plan.order.map((position) => requests[position]);
  if (plan.fault !== undefined) return `${first} with ${describeFault(plan.fault)}`;
  if (requests.length === 1)
    return plan.point === undefined ? `${first} alone` : `${first} beside its own jobs`;
  return plan.point === undefined ? `${first} and then ${second}` : `${requests.join(' and ')} at once`;
}

function describeCrash(plan: Plan, trial: string): Anomaly {
  return {
    severity: 'warning',
    kind: 'crash',
    origin: plan.fault ? `connection to ${plan.point?.service}` : '',
    sentence: `${trial} made an instance exit`,
    remedy: plan.fault
      ? "Handle the errors of the driver's connections, also of one that is taken from a pool."
      : 'Catch the error, and respond with it.',
    rows: [],
  };
}
