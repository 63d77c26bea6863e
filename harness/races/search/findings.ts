/**
 * Confirms suspicions. Thousands of trials share one start of the application, and may leave something that an undo
 * does not reach, such as a cache. So an anomaly becomes a finding only if it occurs again after a fresh start. A
 * suspected failure that does not occur again makes the verdict unknown.
 */
import type { Anomaly, UnknownReason, RaceFinding } from '../../history/external/races.ts';
import type { AppSession } from '../execution/app-session.ts';
import { StoppedCopy } from '../execution/file-writers.ts';
import type { StartingState } from '../planning/starting-state.ts';
import type { AppProfile } from '../profile/profile.ts';
import { type Confirmation, rerunExperiment, runUntilLeak } from './confirm.ts';
import type { LiveExperiment } from './experiment.ts';
import { findCause, isFailure, isLeak } from './grouping.ts';
import { UNREPEATABLE_RUN_CAUSES } from './repeat.ts';
import { toFinding } from './stored-finding.ts';
import { type Suspicion, Suspicions } from './suspicions.ts';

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

/** A run in which a copy was kept from changing a file confirms nothing. */
function ignoreStoppedCopy(error: unknown): undefined {
  if (!(error instanceof StoppedCopy)) throw error;
  return undefined;
}

export class Findings {
  readonly suspicions: Suspicions;
  /** The routes that have left a transaction open. leaks.ts adds them, and keeps them out of further runs. */
  readonly leakingRoutes = new Set<string>();
  readonly #onFinding: (finding: RaceFinding) => void;

  constructor(profile: AppProfile, onFinding: (finding: RaceFinding) => void) {
    this.suspicions = new Suspicions(profile);
    this.#onFinding = onFinding;
  }

  get confirmed(): RaceFinding[] {
    const findings = this.suspicions
      .list()
      .flatMap((suspicion) =>
        suspicion.finding ? this.#addPairsAndCause(suspicion.finding, suspicion) : [],
      );
    // A request may stop harmlessly at one statement, and lose money at the next. The failure replaces the warning.
    const failures = findings.filter(({ severity }) => severity === 'failure');
    const isOutranked = ({ severity, kind, origin }: RaceFinding): boolean =>
      severity === 'warning' &&
      failures.some((failure) => failure.kind === kind && failure.origin === origin);
    return findings.filter((finding) => !isOutranked(finding));
  }

  /** A failure that was not confirmed makes the verdict unknown for each pair that has shown that failure. */
  get unknownReasons(): UnknownReason[] {
    return this.suspicions
      .list()
      .filter((suspicion) => isFailure(suspicion) && suspicion.finding === undefined)
      .flatMap(({ anomaly, pairs, whyUnconfirmed }) => {
        const sentence = UNCONFIRMED_MESSAGES[whyUnconfirmed](anomaly.sentence);
        return [...pairs.values()].map((requests) => ({ requests, sentence }));
      });
  }

  /** Lists the pending anomalies. Without a severity, the list has both failures and warnings. */
  listUnconfirmed(severity?: Anomaly['severity']): Anomaly[] {
    return this.suspicions.refreshPending(severity).map(({ anomaly }) => anomaly);
  }

  /** For each pending anomaly: the user's tests whose requests have shown it. */
  listPendingSources(): NonNullable<StartingState['source']>[][] {
    const pending = this.suspicions.refreshPending();
    return pending.map(({ experiments }) => experiments.flatMap(({ trial }) => trial.source ?? []));
  }

  /**
   * Keeps the pending anomalies as they are until they are confirmed. Call this before the search moves on to other
   * starting data. What the search learns about varying values there must not explain these anomalies away.
   */
  freezePending(): void {
    for (const suspicion of this.suspicions.refreshPending()) suspicion.isFrozen = true;
  }

  /** Ends all pending suspicions as unconfirmed. Call this if the reruns of the tests have not sent their requests. */
  giveUpPending(): void {
    for (const suspicion of this.suspicions.refreshPending()) {
      suspicion.experiments = [];
      suspicion.whyUnconfirmed = 'notSentAgain';
    }
  }

  /**
   * Tries to confirm the pending anomalies that were seen from this starting state. The session's application must have
   * just started, and the session must have entered the state.
   */
  async confirm(session: AppSession, { source, requests }: StartingState): Promise<void> {
    const isFromState = ({ trial }: LiveExperiment): boolean =>
      trial.source?.id === source?.id && trial.requests.every((name) => name in requests);
    const pending = this.suspicions
      .refreshPending()
      .filter(({ experiments }) => experiments.some(isFromState));
    const nonLeaks = pending.filter((suspicion) => !isLeak(suspicion));
    const failures = nonLeaks.filter(isFailure);
    const warnings = nonLeaks.filter((suspicion) => !isFailure(suspicion));
    // Leaks come last, because inside the user's tests no further request can run after a leak.
    for (const suspicions of [failures, warnings, pending.filter(isLeak)])
      for (let round = 0; round < RERUNS_MAX; round++)
        await this.#rerunRound(round, suspicions, isFromState, session);
    // The reruns have taught the profile more, which may explain a suspicion that they have not confirmed.
    this.suspicions.refreshPending();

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
    const ending = await runUntilLeak(session, work).catch(ignoreStoppedCopy);
    if (ending?.type === 'leaked') this.#acceptConfirmation(ending.leak);
    return ending?.type === 'finished' ? ending.result : undefined;
  }

  /** Reruns one experiment of each unconfirmed suspicion. Each round picks the suspicion's next experiment. */
  async #rerunRound(
    round: number,
    suspicions: readonly Suspicion[],
    canRerun: (experiment: LiveExperiment) => boolean,
    session: AppSession,
  ): Promise<void> {
    // One rerun serves all suspicions that come from its experiment, so only the first of them asks for the rerun.
    const picked = new Set<LiveExperiment>();
    for (const { finding, experiments } of suspicions) {
      if (session.hasLeakedInTests) return;
      const isConfirmed = finding !== undefined;
      const candidates = experiments.filter(canRerun);
      const experiment = candidates[round % candidates.length];
      if (isConfirmed || picked.has(experiment)) continue;
      picked.add(experiment);
      const confirmation = await rerunExperiment(session, experiment).catch(ignoreStoppedCopy);
      if (confirmation !== undefined) this.#acceptConfirmation(confirmation);
    }
  }

  /** Confirms each suspicion whose anomaly the rerun shows. An anomaly that only the rerun shows is ignored. */
  #acceptConfirmation(confirmation: Confirmation): void {
    for (const anomaly of this.suspicions.judge(confirmation).anomalies) {
      const suspicion = this.suspicions.find(anomaly);
      if (suspicion === undefined || suspicion.finding !== undefined) continue;
      suspicion.finding = toFinding(anomaly, confirmation);
      this.#onFinding(this.#addPairsAndCause(suspicion.finding, suspicion));
    }
  }

  /** Completes the finding of a confirmed suspicion with the two fields that can change as the search goes on. */
  #addPairsAndCause(finding: Omit<RaceFinding, 'pairs'>, suspicion: Suspicion): RaceFinding {
    const withPairs = { ...finding, pairs: [...suspicion.pairs.values()] };
    const confirmed = this.suspicions.list().filter((candidate) => candidate.finding !== undefined);
    const { kind, origin } = findCause(suspicion, confirmed).anomaly;
    const isItsOwnCause = kind === finding.kind && origin === finding.origin;
    return isItsOwnCause ? withPairs : { ...withPairs, cause: { kind, origin } };
  }
}
