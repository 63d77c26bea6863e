/**
 * Decides which of the user's functions a report shows for an event of a simulated run, such as a message. One of the
 * functions that ran is the event's *handler*, and the others are dispatchers and helpers. A program does not declare
 * its handlers, so the handler is recognised by its name, or else by how often it ran.
 */
import type { HandledEvent } from './events.ts';

export interface CalledFunction {
  readonly url: string;
  /** Empty for an anonymous function. */
  readonly name: string;
  /** Where the function begins and ends in the compiled script, in characters. */
  readonly start: number;
  readonly end: number;
  /** The number of calls in the whole run, and not only in the chosen turns. */
  calls: number;
}

/** V8 counts a call each time that a function resumes after an `await`. A handler may show this many per event. */
const CALLS_PER_EVENT_MAX = 3;
const HANDLER_PREFIX = /^(on|handle)/;
/** Matches a private method without such a prefix: `#vote`, but not `#onVote`. */
const PRIVATE_WITHOUT_PREFIX = /^#(?!on|handle)/;

/**
 * The event's handler, and then the other functions that ran for it. A function that is rare in the run says most about
 * this event, so the rarest come first.
 *
 * @param functionsByTurn the functions that ran in each of the event's turns. A handler that waits has several turns.
 * @param sameTypeCount how many events of the run have this event's type
 */
export function rankFunctions(
  functionsByTurn: readonly (readonly CalledFunction[])[],
  event: HandledEvent,
  sameTypeCount: number,
): CalledFunction[] {
  const called = [...new Set(functionsByTurn.flat())];
  const isInlineCallback = (inner: CalledFunction): boolean =>
    inner.name === '' && called.some((outer) => isNestedIn(inner, outer));
  const rarestFirst = called
    .filter((func) => !isInlineCallback(func))
    .sort((a, b) => a.calls - b.calls || compareLongestFirst(a, b));

  const inFirstTurn = rarestFirst.filter((func) => functionsByTurn[0].includes(func));
  const handler = findHandlerByName(inFirstTurn, event) ?? findHandlerByCalls(inFirstTurn, sameTypeCount);
  return handler === undefined ? rarestFirst : [handler, ...rarestFirst.filter((func) => func !== handler)];
}

/** The function named after the event's type. For the type `raft.vote`, that is `vote`, `onVote` or the like. */
function findHandlerByName(
  functions: readonly CalledFunction[],
  { what, name: eventName }: HandledEvent,
): CalledFunction | undefined {
  const fullType = eventName ?? (what === 'start' ? 'start' : '');
  const type = fullType.slice(fullType.lastIndexOf('.') + 1);
  if (type === '') return undefined;
  const matches = functions.filter(
    ({ name }) => toLetters(name).replace(HANDLER_PREFIX, '') === toLetters(type),
  );
  // If both `#vote` and `onVote` ran, the private method is probably a helper of the other.
  return matches.find(({ name }) => !PRIVATE_WITHOUT_PREFIX.test(name)) ?? matches.at(0);
}

/**
 * The longest function that ran about once for each event of this type. That rules out a helper for a rare case, which
 * ran less often, and a dispatcher, which also ran for all other types.
 */
function findHandlerByCalls(
  rarestFirst: readonly CalledFunction[],
  sameTypeCount: number,
): CalledFunction | undefined {
  const oftenEnough = rarestFirst.filter(({ calls }) => calls >= sameTypeCount);
  // The limit is relative to the rarest of these functions, which is the closest to one call for each event.
  const aboutOnce = oftenEnough.filter(({ calls }) => calls <= CALLS_PER_EVENT_MAX * oftenEnough[0].calls);
  return aboutOnce.sort(compareLongestFirst).at(0);
}

function compareLongestFirst(a: CalledFunction, b: CalledFunction): number {
  return b.end - b.start - (a.end - a.start);
}

function isNestedIn(inner: CalledFunction, outer: CalledFunction): boolean {
  return inner.url === outer.url && outer.start < inner.start && inner.end <= outer.end;
}

function toLetters(name: string): string {
  return name.toLowerCase().replaceAll(/[^a-z]/g, '');
}
