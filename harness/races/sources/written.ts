/** The search over the target's own `requests`: one starting state, which a second cluster can make again. */
import assert from 'node:assert/strict';
import { HarnessError, UsageError } from '../../base/errors.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { CREDENTIALS } from '../../history/external/background.ts';
import type { SearchContext } from '../search/context.ts';
import type { StartingState } from '../planning/starting-state.ts';
import { noteLimits } from '../search/limits.ts';
import { searchState } from '../search/state-search.ts';
import { assertKnown, selectTrials } from '../planning/selection.ts';
import { prepareRequests } from '../execution/send.ts';
import type { AppSession } from '../execution/app-session.ts';

/** The least time that `requests` gets. */
const PREPARE_MS = 120_000;
/** Fresh starts take at most one part of the time in this many, except for the first and the last start. */
const CONFIRM_SHARE = 6;

export class WrittenSearch {
  readonly #search: SearchContext;
  #confirmAfterMs = 0;
  /** Whether a second cluster can start beside the first. If not, a fresh start is a restart of the instances. */
  #startsBeside = true;

  constructor(search: SearchContext) {
    this.#search = search;
  }

  run(): Promise<void> {
    const search = this.#search;
    const { cluster, settings } = search.options;
    return this.#withWritten(cluster, true, async (session, state) => {
      assertKnown(Object.keys(state.requests), settings);
      const selection = selectTrials(state, settings);
      search.tally.plan(selection.pairs, selection.singles);
      const repeat = (): Promise<void> => this.#confirm(session, state);
      const afterStep = async (): Promise<void> => {
        // A restart in the middle of the search could end the users' sessions that the starting state needs.
        if (!this.#startsBeside) return;
        const isDue = performance.now() > this.#confirmAfterMs;
        if (isDue && search.findings.listUnconfirmed('failure').length > 0) await search.confirm(repeat);
      };
      search.showProgress('running each request alone');
      await search.confirmAfter(searchState(search, session, { ...selection, afterStep }), repeat);
      await noteLimits(search, session);
    });
  }

  /** Runs the target's `requests` on a cluster that has just started. */
  async #withWritten(
    cluster: Cluster,
    isFirst: boolean,
    work: (session: AppSession, state: StartingState) => Promise<void>,
  ): Promise<void> {
    const { requests: prepare, timeoutMs } = this.#search.options;
    assert(prepare !== undefined, 'the target has requests');
    assert(cluster.system !== undefined, 'the target is an application');
    if (isFirst) this.#search.showProgress('making the starting state');
    const limitMs = Math.max(PREPARE_MS, timeoutMs);
    const { requests, successes } = await prepareRequests(prepare, cluster.system, limitMs);
    await this.#search.withSession(cluster, async (session) => {
      const { background } = session;
      await (isFirst ? background.watchIdle() : background.letStateAge().then(() => background.awaitCalm()));
      const names = Object.keys(requests);
      const pairs = names.flatMap((first, at) => names.slice(at).map((second) => [first, second] as const));
      const state = { start: await session.log.mark(), requests, pairs };
      const violation = (await session.enter(state, successes)).at(0);
      if (violation !== undefined)
        throw new UsageError(
          `the invariant "${violation.invariant}": it is violated in the starting state, ` +
            `by ${JSON.stringify(violation.rows[0])}`,
        );
      await work(session, state);
    });
  }

  async #confirm(session: AppSession, state: StartingState): Promise<void> {
    const begunMs = performance.now();
    if (this.#startsBeside) await this.#confirmBeside();
    if (!this.#startsBeside) {
      await session.restart();
      await this.#search.findings.confirm(session, state);
    }
    this.#confirmAfterMs = begunMs + CONFIRM_SHARE * (performance.now() - begunMs);
  }

  /** The second cluster may fail to start, as when the application has a fixed port. */
  async #confirmBeside(): Promise<void> {
    const { options, findings, tally } = this.#search;
    this.#startsBeside = false;
    const repeat = (cluster: Cluster): Promise<void> => {
      this.#startsBeside = true;
      cluster.system?.listen?.(({ f, value }) => {
        if (f === CREDENTIALS) options.onCredentials((value as { secret: string[] }).secret);
      });
      return this.#withWritten(cluster, false, (fresh, state) => findings.confirm(fresh, state));
    };
    await options.withFreshCluster(repeat).catch((error: unknown) => {
      const isFailedStart = !this.#startsBeside && error instanceof HarnessError;
      if (!isFailedStart || options.signal.aborted) throw error;
      tally.note(`Findings were repeated after a restart of the instances, because ${error.message}`);
    });
  }
}
