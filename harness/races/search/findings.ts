/**
 * Collects the anomalies of a search by their names. An anomaly is only a suspicion: thousands of trials on one start
 * of an application may leave something behind that an undo does not reach. It becomes a finding when it occurs again
 * after a fresh start, against serial runs from that start.
 */
import { channel } from 'node:diagnostics_channel';
import { getOrInsert } from '../../base/collections.ts';
import type { Anomaly, UnknownReason, RaceExcuse, RaceFinding } from '../../history/external/races.ts';
import { type AppSession, USUAL_CAUSES } from '../execution/app-session.ts';
import { type Judgement, judge } from '../judge/judge.ts';
import { toLine } from '../judge/show.ts';
import { isHold } from '../observation/observation.ts';
import type { RouteNames } from '../planning/route-names.ts';
import { type StartingState, namePair } from '../planning/starting-state.ts';
import type { AppProfile } from '../profile/profile.ts';
import { type Confirmation, runAgain, runUntilLeak, toFinding } from './confirm.ts';
import type { LiveExperiment } from './experiment.ts';
import { type Sighting, findCause, isFailure, isLeak, nameAnomaly } from './grouping.ts';

/** Once a held request is released, both requests run freely, so a schedule need not end alike each time. */
const TRIES = 3;
/** Why an anomaly was not confirmed. The cause comes first, because a summary may show only one line. */
const UNCONFIRMED = {
  ended: (sentence: string) => `Not confirmed, because the search ended too early: ${sentence}.`,
  notSent: (sentence: string) =>
    `Not confirmed, because the rerun of the tests never sent these requests: ${sentence}. ` +
    "The tests' logs in the run's directory may say why.",
  notSeen: (sentence: string) =>
    `Not confirmed, because it did not occur again after a fresh start: ${sentence}. ${USUAL_CAUSES}.`,
};
/** Experiments hold the application's data with its secrets, so no run stores them. A tool may listen here. */
const EXPERIMENTS = channel('splitbrain:races:experiment');

interface Suspicion extends Sighting {
  /** Those that have not been repeated yet. */
  experiments: LiveExperiment[];
  finding?: Omit<RaceFinding, 'pairs'>;
  whyUnconfirmed?: keyof typeof UNCONFIRMED;
  /** Whether the search has left its starting state. The noise of another state must not explain it away. */
  isFinal?: boolean;
}

const isPending = ({ finding, experiments }: Suspicion): boolean =>
  finding === undefined && experiments.length > 0;
const nameData = ({ table, origin }: Anomaly): string => table ?? origin;

export class Findings {
  /** The routes that have left a transaction open (leaks.ts). */
  readonly leakingRoutes = new Set<string>();
  readonly #suspicions = new Map<string, Suspicion>();
  /** By `nameHeld`: the tables and invariants of a request's races with its own jobs. Pairs only show them again. */
  readonly #ownRaces = new Map<string, Set<string>>();
  /** By table and rule. */
  readonly #excuses = new Map<string, RaceExcuse>();
  readonly #profile: AppProfile;
  readonly #routes: RouteNames;
  readonly #onFinding: (finding: RaceFinding) => void;

  constructor(profile: AppProfile, routes: RouteNames, onFinding: (finding: RaceFinding) => void) {
    this.#profile = profile;
    this.#routes = routes;
    this.#onFinding = onFinding;
  }

  get confirmed(): RaceFinding[] {
    return [...this.#suspicions.values()].flatMap((suspicion) => this.#toFinding(suspicion) ?? []);
  }

  get excuses(): RaceExcuse[] {
    return [...this.#excuses].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, excuse]) => excuse);
  }

  /** One for each pair with a failure that was not confirmed. */
  get unknownReasons(): UnknownReason[] {
    return [...this.#suspicions.values()]
      .filter(isFailure)
      .flatMap(({ anomaly, finding, pairs, whyUnconfirmed = 'ended' }) => {
        if (finding !== undefined) return [];
        const sentence = UNCONFIRMED[whyUnconfirmed](anomaly.sentence);
        return [...pairs.values()].map((requests) => ({ requests, sentence }));
      });
  }

  /** The anomalies that wait to be repeated. */
  listUnconfirmed(severity?: Anomaly['severity']): Anomaly[] {
    return this.#listPending(severity).map(({ anomaly }) => anomaly);
  }

  /** Whether the experiment shows an anomaly that no experiment has shown before. */
  isNew(experiment: LiveExperiment): boolean {
    return this.#judge(experiment).anomalies.some((anomaly) => !this.#suspicions.has(nameAnomaly(anomaly)));
  }

  isWrong(experiment: LiveExperiment): boolean {
    return this.#judge(experiment).anomalies.length > 0;
  }

  add(experiment: LiveExperiment): void {
    const {
      schedule,
      trial: { requests },
      pair = requests,
    } = experiment;
    const { anomalies, excuses } = this.#judge(experiment);
    EXPERIMENTS.publish({ experiment, profile: this.#profile.data });
    for (const [table, { name, reason }] of excuses)
      this.#excuses.set(`${table}\n${name}`, { table: toLine(table), rule: name, reason });
    const racesOwnJobs = requests.length === 1 && isHold(schedule);
    for (const anomaly of anomalies) {
      const suspicion = getOrInsert(this.#suspicions, nameAnomaly(anomaly), (): Suspicion => ({
        anomaly,
        pairs: new Map(),
        experiments: [],
        isOfFault: schedule.fault !== undefined,
        follows: nameAnomaly(anomalies[0]),
      }));
      if (racesOwnJobs && isFailure(suspicion))
        getOrInsert(this.#ownRaces, nameHeld(experiment), () => new Set()).add(nameData(anomaly));
      if (anomaly === anomalies[0]) suspicion.follows = undefined;
      suspicion.pairs.set(namePair(pair), pair);
      if (suspicion.finding === undefined && !suspicion.experiments.includes(experiment))
        suspicion.experiments.push(experiment);
    }
  }

  /** Call before the search goes on to another starting state while anomalies are pending. */
  postpone(): void {
    for (const suspicion of this.#listPending()) suspicion.isFinal = true;
  }

  /** For each pending anomaly, the tests that have shown it. */
  listSources(): NonNullable<StartingState['source']>[][] {
    return this.#listPending().map(({ experiments }) =>
      experiments.flatMap(({ trial }) => trial.source ?? []),
    );
  }

  /** Repeats the pending anomalies of a starting state. The session has just started, and has entered that state. */
  async confirm(session: AppSession, { source, requests }: StartingState): Promise<void> {
    const isOfState = ({ trial }: LiveExperiment): boolean =>
      trial.source?.id === source?.id && trial.requests.every((name) => name in requests);
    const pending = this.#listPending().filter(({ experiments }) => experiments.some(isOfState));
    // A leak comes last, because no trial can follow it inside tests.
    const groups = Map.groupBy(pending, (suspicion) =>
      isLeak(suspicion) ? 2 : Number(!isFailure(suspicion)),
    );
    for (const group of [0, 1, 2].map((rank) => groups.get(rank) ?? []))
      for (let round = 0; round < TRIES; round++) {
        const repeated = new Set<LiveExperiment>();
        for (const { finding, experiments } of group) {
          const candidates = experiments.filter(isOfState);
          const experiment = candidates[round % candidates.length];
          if (finding === undefined && !repeated.has(experiment)) await this.#repeat(experiment, session);
          repeated.add(experiment);
        }
      }
    this.#judgeAgain();
    for (const suspicion of session.isSpoilt ? [] : pending) {
      suspicion.experiments = suspicion.experiments.filter((experiment) => !isOfState(experiment));
      suspicion.whyUnconfirmed = 'notSeen';
    }
  }

  /** For the trials that lead to a starting state after a fresh start. A pending leak may end them. */
  async confirmDuring<T>(session: AppSession, work: () => Promise<T>): Promise<T | undefined> {
    const { result, leak } = await runUntilLeak(session, work);
    if (leak !== undefined) this.#accept(leak);
    return result;
  }

  /** Call if no fresh start has come to the states of the pending anomalies again. */
  giveUp(): void {
    for (const suspicion of this.#listPending())
      Object.assign(suspicion, { experiments: [], whyUnconfirmed: 'notSent' });
  }

  async #repeat(experiment: LiveExperiment, session: AppSession): Promise<void> {
    const confirmation = session.isSpoilt ? undefined : await runAgain(session, experiment);
    if (confirmation !== undefined) this.#accept(confirmation);
  }

  #accept(confirmation: Confirmation): void {
    for (const anomaly of this.#judge(confirmation).anomalies) {
      const suspicion = this.#suspicions.get(nameAnomaly(anomaly));
      if (suspicion === undefined || suspicion.finding !== undefined) continue;
      suspicion.finding = toFinding(anomaly, confirmation, this.#routes);
      this.#onFinding(this.#toFinding(suspicion) as RaceFinding);
    }
  }

  #toFinding(suspicion: Suspicion): RaceFinding | undefined {
    if (suspicion.finding === undefined) return undefined;
    const finding = { ...suspicion.finding, pairs: [...suspicion.pairs.values()] };
    const confirmed = [...this.#suspicions.values()].filter((other) => other.finding !== undefined);
    const { kind, origin } = findCause(suspicion, confirmed).anomaly;
    return kind === finding.kind && origin === finding.origin
      ? finding
      : { ...finding, cause: { kind, origin } };
  }

  #listPending(severity?: Anomaly['severity']): Suspicion[] {
    this.#judgeAgain(severity);
    return this.#filterPending(severity);
  }

  #filterPending(severity: Anomaly['severity'] | undefined): Suspicion[] {
    return [...this.#suspicions.values()]
      .filter(isPending)
      .filter(({ anomaly }) => anomaly.severity === (severity ?? anomaly.severity));
  }

  /** What was learned after an anomaly may explain it, or give it another name. */
  #judgeAgain(severity?: Anomaly['severity']): void {
    for (const { anomaly, experiments } of this.#filterPending(severity).filter(({ isFinal }) => !isFinal)) {
      const name = nameAnomaly(anomaly);
      if (experiments.some((experiment) => this.#judge(experiment).anomalies.map(nameAnomaly).includes(name)))
        continue;
      this.#suspicions.delete(name);
      for (const experiment of experiments) this.add(experiment);
    }
  }

  #judge(experiment: LiveExperiment): Judgement {
    const { anomalies, excuses } = judge(experiment, this.#profile);
    const holdsPair = isHold(experiment.schedule) && experiment.schedule.order.length === 2;
    const ownRaces = holdsPair ? this.#ownRaces.get(nameHeld(experiment)) : undefined;
    return { anomalies: anomalies.filter((anomaly) => ownRaces?.has(nameData(anomaly)) !== true), excuses };
  }
}

function nameHeld({ schedule: { order, breakpoint }, trial }: LiveExperiment): string {
  return `${breakpoint?.isJob === true ? 'job' : 'request'} ${trial.requests[order[0]]}`;
}
