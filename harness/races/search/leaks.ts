/**
 * Keeps a search going after a request has left a transaction open. Any trial can show that, even a serial run. The
 * leak becomes an anomaly, and its route gets no further trial, which would only use up the pool.
 */
import { LeakedTransaction } from '../execution/app-session.ts';
import { nameRoute } from '../observation/observation.ts';
import type { Selection } from '../planning/selection.ts';
import type { StartingState } from '../planning/starting-state.ts';
import type { StateContext } from './submit.ts';

export interface SelectionContext extends StateContext {
  /** See `LiveExperiment.pair`. Default: that of the selection. */
  readonly pair?: readonly string[];
  readonly selection: Pick<Selection, 'pairs' | 'singles'> & {
    readonly state: Pick<StartingState, 'recorded'>;
  };
}

/** Whether these requests can still be tried in the session. If not, the tally gets the reason. */
export function mayTry(requests: readonly string[], { session, findings, tally }: StateContext): boolean {
  const leaking = requests.find((name) => findings.leakingRoutes.has(nameRoute(name)));
  if (leaking !== undefined)
    tally.markUnknown([leaking], `${leaking} was not raced any further, because it left a transaction open`);
  else if (session.isSpoilt)
    tally.markUnknown(
      requests,
      `The races of ${requests.join(' and ')} were left out, because another request had left a transaction open`,
    );
  return leaking === undefined && !session.isSpoilt;
}

/** What can still be tried of the selection. The tally gets the reasons for the rest. */
export function dropLeaking<Chosen extends Pick<Selection, 'pairs' | 'singles'>>(
  selection: Chosen,
  context: StateContext,
): Chosen {
  return {
    ...selection,
    pairs: selection.pairs.filter((pair) => mayTry(pair, context)),
    singles: selection.singles.filter((name) => mayTry([name], context)),
  };
}

/** Resolves to undefined if a leak ends the work. */
export async function catchLeak<T>(work: Promise<T>, context: SelectionContext): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if (!(error instanceof LeakedTransaction)) throw error;
    const { findings, selection } = context;
    const { schedule, trial } = error.run;
    const { requests, leaks = [] } = trial;
    // A recorded request may leak only from the state of its partner, and only their pair leads back there.
    const isSurvey = requests.length === 1 && schedule.breakpoint === undefined;
    const pairs = isSurvey && selection.state.recorded !== undefined ? selection.pairs : [];
    findings.add({
      ...error.run,
      orders: [],
      alone: [],
      pair: context.pair ?? pairs.find((pair) => pair.includes(requests[0])),
    });
    for (const { by } of leaks) findings.leakingRoutes.add(nameRoute(requests[by]));
    dropLeaking(selection, context);
    return undefined;
  }
}
