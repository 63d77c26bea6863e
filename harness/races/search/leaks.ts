/**
 * Keeps a search going after a leak, or after a copy was kept from changing a file. Callers ask `mayTry` before they
 * run requests, and run them inside `catchLeak`. A route that has leaked is not sent again, because each further leak
 * would take another connection from the application's pool.
 */
import type { UnknownReason } from '../../history/external/races.ts';
import { LeakedTransaction } from '../execution/app-session.ts';
import { StoppedCopy } from '../execution/file-writers.ts';
import { toRouteName } from '../observation/observation.ts';
import type { Selection } from '../planning/selection.ts';
import type { StartingState } from '../planning/starting-state.ts';
import type { StateContext } from './submit.ts';

type SelectedRequests = Pick<Selection, 'pairs' | 'singles'>;

export interface SelectionContext extends StateContext {
  /** The requests that a replay of a leak must select. By default, they follow from the run that has leaked. */
  readonly pair?: readonly string[];
  /** What the search tries from the current starting data. */
  readonly selection: SelectedRequests & { readonly state: Pick<StartingState, 'recorded'> };
}

/** Returns whether the requests may still run. If a leak is in the way, marks their verdict as unknown. */
export function mayTry(requests: readonly string[], context: StateContext): boolean {
  if (requests.some(context.session.fileWriters.isExcluded)) return false;
  const reason = findReasonToSkip(requests, context);
  if (reason !== undefined) context.tally.markUnknown(reason.requests, reason.sentence);
  return reason === undefined;
}

/** Returns why an earlier leak keeps the requests from running, or undefined if they may run. */
function findReasonToSkip(
  requests: readonly string[],
  { session, findings }: StateContext,
): UnknownReason | undefined {
  const leaking = requests.find((name) => findings.leakingRoutes.has(toRouteName(name)));
  if (leaking !== undefined) {
    const sentence = `${leaking} was not raced any further, because it left a transaction open`;
    return { requests: [leaking], sentence };
  }
  // An application inside the user's tests cannot be restarted, so a leak there ends the session for all requests.
  if (!session.hasLeakedInTests) return undefined;
  const names = requests.join(' and ');
  const sentence = `The races of ${names} were left out, because another request had left a transaction open`;
  return { requests, sentence };
}

/** Returns the part of the selection that may still run, and marks the verdict of the other part as unknown. */
export function dropLeaking<Selected extends SelectedRequests>(
  selection: Selected,
  context: StateContext,
): Selected {
  return {
    ...selection,
    pairs: selection.pairs.filter((pair) => mayTry(pair, context)),
    singles: selection.singles.filter((name) => mayTry([name], context)),
  };
}

/** Returns the result of the work, or undefined if a stopped copy ends the work, or a leak, which it records. */
export async function catchLeak<T>(work: Promise<T>, context: SelectionContext): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if (error instanceof StoppedCopy) return undefined;
    if (!(error instanceof LeakedTransaction)) throw error;
    recordLeak(error.run, context);
    return undefined;
  }
}

/** Passes the leak to the judge, blocks its route, and marks the selected requests that it blocks as unknown. */
function recordLeak(run: LeakedTransaction['run'], context: SelectionContext): void {
  const { findings, tally, selection } = context;
  const { requests, leaks = [] } = run.trial;
  const pair = context.pair ?? findPairForReplay(run, selection);
  findings.suspicions.add({ ...run, orders: [], alone: [], pair });
  for (const { by: position } of leaks) findings.leakingRoutes.add(toRouteName(requests[position]));
  for (const selected of [...selection.pairs, ...selection.singles.map((name) => [name])]) {
    const reason = findReasonToSkip(selected, context);
    if (reason !== undefined) tally.markUnknown(reason.requests, reason.sentence);
  }
}

/**
 * Before a recorded pair is raced, each of its requests runs alone on the pair's starting data. A request may leak only
 * on that data, which a replay reaches only if it selects the pair. Returns undefined for any other leak.
 */
function findPairForReplay(
  { schedule, trial: { requests } }: LeakedTransaction['run'],
  { state, pairs }: SelectionContext['selection'],
): readonly string[] | undefined {
  const hasRunAlone = requests.length === 1 && schedule.breakpoint === undefined;
  const isRecording = state.recorded !== undefined;
  return hasRunAlone && isRecording ? pairs.find((pair) => pair.includes(requests[0])) : undefined;
}
