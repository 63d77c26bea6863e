/**
 * A test's own request may leave a transaction open, on a path that writes nothing and so is in no pair. The commit may
 * also only have come late. So such a request gets one copy, whose trial decides (execution/leak-watch.ts).
 */
import type { AppSession } from '../../execution/app-session.ts';
import { ALONE } from '../../observation/observation.ts';
import { isSelected } from '../../planning/selection.ts';
import type { StartingState } from '../../planning/starting-state.ts';
import type { SearchContext } from '../../search/context.ts';
import { catchLeak, mayTry } from '../../search/leaks.ts';
import { Tally } from '../../search/tally.ts';
import { toRaceRequest } from '../record/states.ts';
import type { EndedTest, Race } from './run.ts';

interface Suspect {
  readonly name: string;
  readonly outcome: string;
  readonly state: StartingState;
}

export class UnendedSearch {
  readonly #search: SearchContext;
  /** By route and outcome. */
  readonly #tried = new Set<string>();

  constructor(search: SearchContext) {
    this.#search = search;
  }

  *plan(ended: EndedTest, session: AppSession): Generator<Race[]> {
    const { findings } = this.#search;
    for (const { name, outcome, state } of this.#list(ended, session)) {
      // Only the whole search comes to this request again, so its pair is empty.
      const selection = { state, pairs: [], singles: [] };
      const context = { session, findings, tally: new Tally(), selection, pair: [] };
      const key = `${name} ${outcome}`;
      if (this.#tried.has(key) || !mayTry([name], context)) continue;
      this.#tried.add(key);
      const work = async (): Promise<void> => {
        await session.enter(state);
        await catchLeak(session.run([name], ALONE), context);
        this.#search.announce();
      };
      yield [{ state, work }];
    }
  }

  *planConfirmation(
    ended: EndedTest,
    session: AppSession,
    isPending: (id?: string) => boolean,
  ): Generator<Race[]> {
    for (const { state } of this.#list(ended, session)) {
      const work = (): Promise<void> =>
        session.enter(state).then(() => this.#search.findings.confirm(session, state));
      if (isPending(state.source?.id)) yield [{ state, work }];
    }
  }

  #list({ test, samples }: EndedTest, { log }: AppSession): Suspect[] {
    const { profile, options } = this.#search;
    return samples.flatMap(({ recorded, hasUnendedBegin }, at) => {
      const { name, outcome, start } = recorded;
      if (!hasUnendedBegin || outcome === 'unfinished') return [];
      const isWanted = isSelected([name], options.settings) && !profile.ignored.hasTable(name);
      const isReachable = start.length > 0 && log.findBarrier(start) === undefined;
      if (!isWanted || !isReachable) return [];
      const source = { id: JSON.stringify([test, at]), test };
      const requests = { [name]: toRaceRequest(recorded) };
      return { name, outcome, state: { start, requests, pairs: [], recorded: name, source } };
    });
  }
}
