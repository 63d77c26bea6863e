/**
 * Looks for leaked transactions in requests that write nothing, and so are in no race. A typical case is a handler that
 * sends BEGIN, finds no row, and responds with 404 without a ROLLBACK. In the recording, the COMMIT may only have come
 * late, so such a request is sent once more by itself, and execution/leak-watch.ts decides.
 */
import type { AppSession } from '../../execution/app-session.ts';
import { ALONE } from '../../observation/observation.ts';
import { isSelected } from '../../planning/selection.ts';
import type { StartingState } from '../../planning/starting-state.ts';
import type { SearchContext } from '../../search/context.ts';
import { type SelectionContext, catchLeak, mayTry } from '../../search/leaks.ts';
import { Tally } from '../../search/tally.ts';
import { toRaceRequest } from '../record/copies.ts';
import { canUndoTo } from './derived/sample.ts';
import type { EndedTest, Race } from './run-plan.ts';

/** A recorded request that has begun a transaction, and has not ended it. */
interface Suspect {
  /** The request's route, such as `POST /orders`. */
  readonly name: string;
  /** How the request ended in the test, such as `refused`. */
  readonly outcome: string;
  readonly state: StartingState;
}

export class UnendedTransactionSearch {
  readonly #search: SearchContext;
  /** Each route is tried once per outcome, because a success and a refusal take different paths through the code. */
  readonly #triedRoutesAndOutcomes = new Set<string>();

  constructor(search: SearchContext) {
    this.#search = search;
  }

  *planRounds(ended: EndedTest, session: AppSession): Generator<Race[]> {
    for (const { name, outcome, state } of this.#listSuspects(ended, session)) {
      const context = this.#createLeakContext(state, session);
      const routeAndOutcome = `${name} ${outcome}`;
      if (this.#triedRoutesAndOutcomes.has(routeAndOutcome) || !mayTry([name], context)) continue;
      this.#triedRoutesAndOutcomes.add(routeAndOutcome);
      const run = async (): Promise<void> => {
        await session.enter(state);
        await catchLeak(session.run([name], ALONE), context);
        this.#search.announceFirstFailure();
      };
      yield [{ state, run }];
    }
  }

  /**
   * Yields the rounds that reproduce, in a new run of the tests, the leaks that `planRounds` has found.
   *
   * @param isPending whether the starting state with this id has a result that still needs to be reproduced
   */
  *planConfirmation(
    ended: EndedTest,
    session: AppSession,
    isPending: (sourceId?: string) => boolean,
  ): Generator<Race[]> {
    for (const { state } of this.#listSuspects(ended, session)) {
      if (!isPending(state.source?.id)) continue;
      const run = async (): Promise<void> => {
        await session.enter(state);
        await this.#search.findings.confirm(session, state);
      };
      yield [{ state, run }];
    }
  }

  #createLeakContext(state: StartingState, session: AppSession): SelectionContext {
    return {
      session,
      findings: this.#search.findings,
      // A suspect that cannot be tried must not make the verdict unknown, so its reason goes to a tally nobody reads.
      tally: new Tally(),
      selection: { state, pairs: [], singles: [] },
      // A replay normally races only the pair of its finding. No pair leads to this state, so it repeats the search.
      pair: [],
    };
  }

  #listSuspects({ test, samples }: EndedTest, { log }: AppSession): Suspect[] {
    const { profile, options } = this.#search;
    return samples.flatMap((sample, index) => {
      const { name, outcome, start } = sample.recorded;
      if (!sample.hasUnendedBegin || outcome === 'unfinished') return [];
      // The target's `ignore` list holds routes as well as tables.
      const isIgnored = profile.ignored.isIgnored(name);
      const isWanted = isSelected([name], options.settings) && !isIgnored;
      if (!isWanted || !canUndoTo(sample, log)) return [];
      // The id is the same in every run of the test, so `planConfirmation` finds the request again.
      const source = { id: JSON.stringify([test, index]), test };
      const requests = { [name]: toRaceRequest(sample.recorded) };
      return { name, outcome, state: { start, requests, pairs: [], recorded: name, source } };
    });
  }
}
