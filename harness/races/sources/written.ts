/**
 * The search over the target's `requests`. That function creates the starting state and returns named requests, each of
 * which is raced with itself and with every other. Anomalies are confirmed on a second cluster with its own databases.
 */
import assert from 'node:assert/strict';
import { HarnessError, UsageError } from '../../base/errors.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { AppSession } from '../execution/app-session.ts';
import { prepareRequests } from '../execution/send.ts';
import { assertKnownRequests, selectTrials } from '../planning/selection.ts';
import type { Pair, StartingState } from '../planning/starting-state.ts';
import type { SearchContext } from '../search/context.ts';
import { reportLimits } from '../search/limits.ts';
import { searchState } from '../search/state-search.ts';

/** The target's `requests` may send many requests to create its data, so it gets more time than a single request. */
const PREPARE_TIMEOUT_MIN_MS = 120_000;
/**
 * After a confirmation has begun, the next confirmation waits for this multiple of its duration. So fresh starts take
 * at most a sixth of the search, apart from the first and the last start. A lower factor would report failures sooner.
 */
const CONFIRMATION_INTERVAL_FACTOR = 6;

export class WrittenSearch {
  readonly #search: SearchContext;
  /** The earliest time for the next confirmation in the middle of the search, by `performance.now()`. */
  #nextConfirmationMs = 0;
  /** False once a second cluster has failed to start. A fresh start then only restarts the instances. */
  #canStartSecondCluster = true;

  constructor(search: SearchContext) {
    this.#search = search;
  }

  run(): Promise<void> {
    const search = this.#search;
    const { cluster, settings } = search.options;
    search.showProgress('making the starting state');
    return this.#withStartingState(cluster, async (session, state) => {
      assertKnownRequests(Object.keys(state.requests), settings);
      const selection = selectTrials(state, settings);
      search.tally.plan(selection.pairs, selection.singles);
      const reproduce = (): Promise<void> => this.#reproduce(session, state);
      const afterStep = (): Promise<void> => this.#confirmFailuresIfDue(reproduce);
      search.showProgress('running each request alone');
      await search.confirmAfter(searchState(search, session, { ...selection, afterStep }), reproduce);
      await reportLimits(search, session);
    });
  }

  /** Calls the target's `requests` on a cluster that has just started, and then does the work on the resulting data. */
  async #withStartingState(
    cluster: Cluster,
    work: (session: AppSession, state: StartingState) => Promise<void>,
  ): Promise<void> {
    const { options } = this.#search;
    assert(options.requests !== undefined, 'the target has requests');
    assert(cluster.system !== undefined, 'the target is an application');
    const timeoutMs = Math.max(PREPARE_TIMEOUT_MIN_MS, options.timeoutMs);
    const { requests, successes } = await prepareRequests(options.requests, cluster.system, timeoutMs);
    await this.#search.withSession(cluster, async (session) => {
      const { background } = session;
      // What the idle application sends is learned once. A second cluster only has to finish its startup work.
      if (cluster === options.cluster) await background.watchIdle();
      else {
        await background.awaitTimestampGap();
        await background.awaitStartupWork();
      }
      const state = { start: await session.log.mark(), requests, pairs: listAllPairs(Object.keys(requests)) };
      const violation = (await session.enter(state, successes)).at(0);
      if (violation !== undefined)
        throw new UsageError(
          `the invariant "${violation.invariant}": it is violated in the starting state, ` +
            `by ${JSON.stringify(violation.rows[0])}`,
        );
      await work(session, state);
    });
  }

  /** Confirms failures in the middle of the search, so that the user need not wait for its end. */
  async #confirmFailuresIfDue(reproduce: () => Promise<void>): Promise<void> {
    // A restart of the first cluster could end the login sessions that the rest of the search needs.
    if (!this.#canStartSecondCluster) return;
    const search = this.#search;
    const isDue = performance.now() > this.#nextConfirmationMs;
    if (isDue && search.findings.listUnconfirmed('failure').length > 0)
      await search.confirmPending(reproduce);
  }

  /** Tries to reproduce the unconfirmed anomalies after a fresh start. The parameters belong to the first cluster. */
  async #reproduce(session: AppSession, state: StartingState): Promise<void> {
    const begunMs = performance.now();
    const hasUsedSecondCluster = this.#canStartSecondCluster && (await this.#tryOnSecondCluster());
    if (!hasUsedSecondCluster) {
      await session.restart();
      await this.#search.findings.confirm(session, state);
    }
    this.#nextConfirmationMs = begunMs + CONFIRMATION_INTERVAL_FACTOR * (performance.now() - begunMs);
  }

  /** Returns false if the cluster does not start, as when the application has a fixed port. Other errors are thrown. */
  async #tryOnSecondCluster(): Promise<boolean> {
    const { options, findings, tally } = this.#search;
    let hasStarted = false;
    const confirmOn = (cluster: Cluster): Promise<void> => {
      hasStarted = true;
      return this.#withStartingState(cluster, (session, state) => findings.confirm(session, state));
    };
    await options.withFreshCluster(confirmOn).catch((error: unknown) => {
      if (!hasStarted) this.#canStartSecondCluster = false;
      const isFailedStart = !hasStarted && error instanceof HarnessError;
      if (!isFailedStart || options.signal.aborted) throw error;
      tally.addNote(`Findings were repeated after a restart of the instances, because ${error.message}`);
    });
    return hasStarted;
  }
}

function listAllPairs(names: readonly string[]): Pair[] {
  return names.flatMap((first, index) => names.slice(index).map((second): Pair => [first, second]));
}
