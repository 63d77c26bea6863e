/**
 * Collects what a search finds, and confirms it. The search adds each *experiment*: a *trial* of one or two requests,
 * with the undisturbed runs that the trial is compared with. The judge turns an experiment into *anomalies*.
 *
 * An anomaly is only a *suspicion* at first. Thousands of trials share one start of the application, and may leave
 * something behind that the undo after each trial does not reach, such as a cache. A suspicion is *pending* until its
 * experiment is run again after a fresh start. If the anomaly occurs again there, it becomes a *finding*.
 */
import { channel } from 'node:diagnostics_channel';
import { getOrInsert } from '../../base/collections.ts';
import type { Anomaly, UnknownReason, RaceExcuse, RaceFinding } from '../../history/external/races.ts';
import { type AppSession, UNREPEATABLE_RUN_CAUSES } from '../execution/app-session.ts';
import { type Judgement, judge } from '../judge/judge.ts';
import { toSingleLine } from '../judge/show.ts';
import { isHold } from '../observation/observation.ts';
import type { RouteNames } from '../planning/route-names.ts';
import { type StartingState, toRequestsKey } from '../planning/starting-state.ts';
import type { AppProfile } from '../profile/profile.ts';
import { type Confirmation, rerunExperiment, runUntilLeak, toFinding } from './confirm.ts';
import type { LiveExperiment } from './experiment.ts';
import { type Sighting, findCause, isFailure, isLeak, nameAnomaly } from './grouping.ts';

/**
 * Once a held request is released, both requests run freely, so one rerun may miss a real race. More reruns would
 * confirm more rare races, and would take longer for each false suspicion.
 */
const RERUNS_MAX = 3;
/** Explains why an anomaly was not confirmed. The reason comes first, because a summary may show only one line. */
const UNCONFIRMED_MESSAGES = {
  searchEnded: (sentence: string) => `Not confirmed, because the search ended too early: ${sentence}.`,
  notSentAgain: (sentence: string) =>
    `Not confirmed, because the rerun of the tests never sent these requests: ${sentence}. ` +
    "The tests' logs in the run's directory may say why.",
  notSeenAgain: (sentence: string) =>
    `Not confirmed, because it did not occur again after a fresh start: ${sentence}. ${UNREPEATABLE_RUN_CAUSES}.`,
};
/** Runs do not store experiments, which hold the application's secrets. test/tools/races/capture.ts listens here. */
const EXPERIMENT_CHANNEL = channel('splitbrain:races:experiment');

/** All occurrences of the anomalies that have one name. */
interface Suspicion extends Sighting {
  /** The experiments that have shown the anomaly, and have not been run again yet. */
  experiments: LiveExperiment[];
  /** Present once the anomaly is confirmed. */
  finding?: Omit<RaceFinding, 'pairs'>;
  /** Present once an attempt to confirm the anomaly has failed. */
  whyUnconfirmed?: keyof typeof UNCONFIRMED_MESSAGES;
  /** Whether the experiments must not be judged again. See `freezePending`. */
  isFrozen?: boolean;
}

export class Findings {
  /** The routes that have left a transaction open. leaks.ts adds them, and keeps them out of further trials. */
  readonly leakingRoutes = new Set<string>();
  /** The key is `nameAnomaly`. */
  readonly #suspicions = new Map<string, Suspicion>();
  /**
   * The data that is wrong when a request races with its own background jobs. The key is `nameHeldWork`, and the values
   * are `nameWrongData`. Each pair with that request shows the same bug again, which must not be reported for the pair.
   */
  readonly #ownJobRaces = new Map<string, Set<string>>();
  /** The rules that have let a difference pass, with one entry for each table and rule. */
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
    return [...this.#suspicions.values()].flatMap((suspicion) => this.#completeFinding(suspicion) ?? []);
  }

  /** The rules that have let a difference pass, sorted by table. */
  get excuses(): RaceExcuse[] {
    return [...this.#excuses].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, excuse]) => excuse);
  }

  /** A failure that was not confirmed makes the verdict unknown for each pair that has shown that failure. */
  get unknownReasons(): UnknownReason[] {
    return [...this.#suspicions.values()]
      .filter((suspicion) => isFailure(suspicion) && suspicion.finding === undefined)
      .flatMap(({ anomaly, pairs, whyUnconfirmed = 'searchEnded' }) => {
        const sentence = UNCONFIRMED_MESSAGES[whyUnconfirmed](anomaly.sentence);
        return [...pairs.values()].map((requests) => ({ requests, sentence }));
      });
  }

  /** Lists the pending anomalies. Without a severity, the list has both failures and warnings. */
  listUnconfirmed(severity?: Anomaly['severity']): Anomaly[] {
    return this.#refreshPending(severity).map(({ anomaly }) => anomaly);
  }

  /** Whether the experiment shows an anomaly that no added experiment has shown. */
  showsNewAnomaly(experiment: LiveExperiment): boolean {
    return this.#judge(experiment).anomalies.some((anomaly) => !this.#suspicions.has(nameAnomaly(anomaly)));
  }

  showsAnomaly(experiment: LiveExperiment): boolean {
    return this.#judge(experiment).anomalies.length > 0;
  }

  /** Judges the experiment, and keeps its anomalies as suspicions. */
  add(experiment: LiveExperiment): void {
    const { schedule, trial } = experiment;
    const pair = experiment.pair ?? trial.requests;
    const { anomalies, excuses } = this.#judge(experiment);
    EXPERIMENT_CHANNEL.publish({ experiment, profile: this.#profile.data });
    for (const [table, { name, reason }] of excuses)
      this.#excuses.set(`${table}\n${name}`, { table: toSingleLine(table), rule: name, reason });
    const racesOwnJobs = trial.requests.length === 1 && isHold(schedule);
    const [likeliestCause] = anomalies;
    for (const anomaly of anomalies) {
      const suspicion = getOrInsert(this.#suspicions, nameAnomaly(anomaly), (): Suspicion => ({
        anomaly,
        pairs: new Map(),
        experiments: [],
        isFromFault: schedule.fault !== undefined,
        follows: nameAnomaly(likeliestCause),
      }));
      if (racesOwnJobs && isFailure(suspicion))
        getOrInsert(this.#ownJobRaces, nameHeldWork(experiment), () => new Set()).add(nameWrongData(anomaly));
      if (anomaly === likeliestCause) suspicion.follows = undefined;
      suspicion.pairs.set(toRequestsKey(pair), pair);
      if (suspicion.finding === undefined && !suspicion.experiments.includes(experiment))
        suspicion.experiments.push(experiment);
    }
  }

  /**
   * Keeps the pending anomalies as they are until they are confirmed. Call this before the search moves on to other
   * starting data. What the search learns about varying values there must not explain these anomalies away.
   */
  freezePending(): void {
    for (const suspicion of this.#refreshPending()) suspicion.isFrozen = true;
  }

  /** For each pending anomaly: the user's tests whose requests have shown it. */
  listPendingSources(): NonNullable<StartingState['source']>[][] {
    return this.#refreshPending().map(({ experiments }) =>
      experiments.flatMap(({ trial }) => trial.source ?? []),
    );
  }

  /**
   * Tries to confirm the pending anomalies that were seen from this starting state. The session's application must have
   * just started, and the session must have entered the state.
   */
  async confirm(session: AppSession, { source, requests }: StartingState): Promise<void> {
    const isFromState = ({ trial }: LiveExperiment): boolean =>
      trial.source?.id === source?.id && trial.requests.every((name) => name in requests);
    const pending = this.#refreshPending().filter(({ experiments }) => experiments.some(isFromState));
    const nonLeaks = pending.filter((suspicion) => !isLeak(suspicion));
    const failures = nonLeaks.filter(isFailure);
    const warnings = nonLeaks.filter((suspicion) => !isFailure(suspicion));
    // Leaked transactions come last, because no further trial can run after a leak inside the user's tests.
    for (const suspicions of [failures, warnings, pending.filter(isLeak)])
      await this.#rerunInRounds(suspicions, isFromState, session);
    this.#judgeAgain();
    // If a leak has stopped the reruns, the suspicions stay pending for the next run of the tests.
    if (session.hasLeakedInTests) return;
    for (const suspicion of pending) {
      suspicion.experiments = suspicion.experiments.filter((experiment) => !isFromState(experiment));
      suspicion.whyUnconfirmed = 'notSeenAgain';
    }
  }

  /**
   * Does the work that rebuilds a starting state after a fresh start. If a request leaves a transaction open during
   * that work, this confirms the pending leak and returns undefined.
   */
  async confirmLeakDuring<T>(session: AppSession, work: () => Promise<T>): Promise<T | undefined> {
    const { result, leak } = await runUntilLeak(session, work);
    if (leak !== undefined) this.#acceptConfirmation(leak);
    return result;
  }

  /** Ends all pending suspicions as unconfirmed. Call this if the reruns of the tests have not sent their requests. */
  giveUpPending(): void {
    for (const suspicion of this.#refreshPending()) {
      suspicion.experiments = [];
      suspicion.whyUnconfirmed = 'notSentAgain';
    }
  }

  /** In each round, reruns one experiment of each unconfirmed suspicion. A suspicion's experiments take turns. */
  async #rerunInRounds(
    suspicions: readonly Suspicion[],
    canRerun: (experiment: LiveExperiment) => boolean,
    session: AppSession,
  ): Promise<void> {
    for (let round = 0; round < RERUNS_MAX; round++) {
      // Several suspicions may come from one experiment, whose rerun then serves them all.
      const handled = new Set<LiveExperiment>();
      for (const { finding, experiments } of suspicions) {
        const candidates = experiments.filter(canRerun);
        const experiment = candidates[round % candidates.length];
        if (finding === undefined && !handled.has(experiment)) await this.#rerun(experiment, session);
        handled.add(experiment);
      }
    }
  }

  async #rerun(experiment: LiveExperiment, session: AppSession): Promise<void> {
    if (session.hasLeakedInTests) return;
    const confirmation = await rerunExperiment(session, experiment);
    if (confirmation !== undefined) this.#acceptConfirmation(confirmation);
  }

  /** Confirms each suspicion whose anomaly the rerun shows. An anomaly that only the rerun shows is ignored. */
  #acceptConfirmation(confirmation: Confirmation): void {
    for (const anomaly of this.#judge(confirmation).anomalies) {
      const suspicion = this.#suspicions.get(nameAnomaly(anomaly));
      if (suspicion === undefined || suspicion.finding !== undefined) continue;
      suspicion.finding = toFinding(anomaly, confirmation, this.#routes);
      this.#onFinding(this.#completeFinding(suspicion) as RaceFinding);
    }
  }

  /**
   * Adds the fields that can change as the search goes on: pairs and cause. Returns undefined if there is no finding.
   */
  #completeFinding(suspicion: Suspicion): RaceFinding | undefined {
    if (suspicion.finding === undefined) return undefined;
    const finding = { ...suspicion.finding, pairs: [...suspicion.pairs.values()] };
    const confirmed = [...this.#suspicions.values()].filter((candidate) => candidate.finding !== undefined);
    const { kind, origin } = findCause(suspicion, confirmed).anomaly;
    const isItsOwnCause = kind === finding.kind && origin === finding.origin;
    return isItsOwnCause ? finding : { ...finding, cause: { kind, origin } };
  }

  /** Judges the pending suspicions again, and returns the suspicions that are pending afterwards. */
  #refreshPending(severity?: Anomaly['severity']): Suspicion[] {
    this.#judgeAgain(severity);
    return this.#listPending(severity);
  }

  #listPending(severity: Anomaly['severity'] | undefined): Suspicion[] {
    return [...this.#suspicions.values()]
      .filter(({ finding, experiments }) => finding === undefined && experiments.length > 0)
      .filter(({ anomaly }) => severity === undefined || anomaly.severity === severity);
  }

  /** What the search learns later, such as that a table is only a log, may explain an anomaly or rename it. */
  #judgeAgain(severity?: Anomaly['severity']): void {
    for (const { anomaly, experiments, isFrozen } of this.#listPending(severity)) {
      if (isFrozen) continue;
      const name = nameAnomaly(anomaly);
      const stillShowsAnomaly = (experiment: LiveExperiment): boolean =>
        this.#judge(experiment).anomalies.map(nameAnomaly).includes(name);
      if (experiments.some(stillShowsAnomaly)) continue;
      this.#suspicions.delete(name);
      for (const experiment of experiments) this.add(experiment);
    }
  }

  /** Calls the judge, and leaves out the anomalies of a pair that its held request also shows with its own jobs. */
  #judge(experiment: LiveExperiment): Judgement {
    const { anomalies, excuses } = judge(experiment, this.#profile);
    const isRaceOfPair = isHold(experiment.schedule) && experiment.schedule.order.length === 2;
    const knownWrongData = isRaceOfPair ? this.#ownJobRaces.get(nameHeldWork(experiment)) : undefined;
    return {
      anomalies: anomalies.filter((anomaly) => !knownWrongData?.has(nameWrongData(anomaly))),
      excuses,
    };
  }
}

/** Returns a key for what the trial has held: `request pay`, or `job pay` for a job of that request. */
function nameHeldWork({ schedule: { order, breakpoint }, trial }: LiveExperiment): string {
  return `${breakpoint?.isJob === true ? 'job' : 'request'} ${trial.requests[order[0]]}`;
}

/** Returns the anomaly's table. An anomaly without a table gives its origin, such as the name of an invariant. */
function nameWrongData({ table, origin }: Anomaly): string {
  return table ?? origin;
}
