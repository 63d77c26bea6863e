/**
 * Finds the functions of the program under test that run in chosen turns of a simulation, so that witness.ts can show
 * the code that handled an event. A *turn* is one numbered event of the simulator.
 *
 * It reads V8's call counters before and after each chosen turn. A stack trace would not do: when a message arrives, a
 * stack shows only the dispatcher, and after an `await` it shows nothing. V8 has one mode of counting for the whole
 * process, so a process that has used a `CallCounter` cannot measure coverage afterwards.
 */
import { readFileSync } from 'node:fs';
import { Session, type Profiler } from 'node:inspector';
import { getOrInsert } from '../../base/collections.ts';
import { getCompiledSource } from '../../base/loading/loader.ts';
import { pathOf, sourceOf } from '../../base/stack.ts';
import type { CodePlace } from '../../history/code-place.ts';
import { placeAt } from '../../platform/read-place.ts';
import { hasSimulatedTwin } from '../../simulator/builtins/modules/scripts.ts';
import type { SimJournal } from '../../simulator/world.ts';
import { isProgramFile } from '../coverage/bundle-program.ts';
import type { HandledEvent } from './events.ts';

interface CalledFunction {
  /** The URL of the script. */
  readonly url: string;
  /** Empty for an anonymous function. */
  readonly name: string;
  /** Where the function begins and ends in the compiled script, in characters. */
  readonly start: number;
  readonly end: number;
  /** The number of calls in the whole run, and not only in the chosen turns. */
  calls: number;
}

/** The list of an event's functions is stored with the report, so its length is limited. */
const LISTED_FUNCTIONS_MAX = 120;
/** V8 counts a call each time that a function resumes after an `await`. A handler may show this many per event. */
const CALLS_PER_EVENT_MAX = 3;
/** The lines of source around a function's first line that the report shows. */
const SHOWN_LINES = { before: 0, after: 9 };
/** The usual beginnings of a handler's name, as in `onVote` and `handleVote`. */
const HANDLER_PREFIX = /^(on|handle)/;
/** Matches a private method without such a prefix: `#vote`, but not `#onVote`. */
const PRIVATE_WITHOUT_PREFIX = /^#(?!on|handle)/;

/** Pass it to a simulation as the journal, and call `stop` after the run. */
export class CallCounter implements SimJournal {
  readonly #session = new Session();
  /** Every function that has run, by its script and offset. */
  readonly #functions = new Map<string, CalledFunction>();
  /** The functions that ran in each chosen turn. */
  readonly #functionsByTurn: Map<number, CalledFunction[]>;
  #currentTurn = 0;
  #isInChosenTurn = false;

  constructor(chosenTurns: readonly number[]) {
    this.#functionsByTurn = new Map(chosenTurns.map((turn) => [turn, []]));
    this.#session.connect();
    this.#session.post('Profiler.enable');
    this.#session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
  }

  event(): void {
    this.#isInChosenTurn = this.#functionsByTurn.has(++this.#currentTurn);
    // Reading the counters resets them, so the next reading has only the calls of this turn.
    if (this.#isInChosenTurn) this.#takeCalls();
  }

  settled(): void {
    if (this.#isInChosenTurn) this.#functionsByTurn.set(this.#currentTurn, this.#takeCalls());
    this.#isInChosenTurn = false;
  }

  stop(): void {
    // The simulator does not call `settled` for the last turn of a run, which may be a chosen turn.
    this.settled();
    this.#takeCalls();
    this.#session.disconnect();
  }

  /**
   * The event's handler, and then the other functions that ran for it. A function that is rare in the run says most
   * about this event, so the rarest come first. Only the first entry has lines of source.
   *
   * @param sameTypeCount how many events of the run have this event's type
   */
  listCode(event: HandledEvent, sameTypeCount: number): CodePlace[] {
    const listFunctionsIn = (turn: number): CalledFunction[] => this.#functionsByTurn.get(turn) ?? [];
    const called = [...new Set(event.turns.flatMap(listFunctionsIn))];
    const isInlineCallback = (inner: CalledFunction): boolean =>
      inner.name === '' && called.some((outer) => isNestedIn(inner, outer));
    const rarestFirst = called
      .filter((func) => !isInlineCallback(func))
      .sort((a, b) => a.calls - b.calls || compareLongestFirst(a, b));

    const inFirstTurn = rarestFirst.filter((func) => listFunctionsIn(event.turns[0]).includes(func));
    const handler = findHandlerByName(inFirstTurn, event) ?? findHandlerByCalls(inFirstTurn, sameTypeCount);
    const listed = [...new Set(handler === undefined ? rarestFirst : [handler, ...rarestFirst])];
    return listed
      .slice(0, LISTED_FUNCTIONS_MAX)
      .flatMap((func) => locateInSource(func) ?? [])
      .map(({ source, ...place }, index) => (index === 0 && source ? { ...place, source } : place));
  }

  /** Reads and resets V8's counters. Returns the program's functions that were called since the last reading. */
  #takeCalls(): CalledFunction[] {
    let scripts: readonly Profiler.ScriptCoverage[] = [];
    // A session in the same thread calls back before `post` returns.
    this.#session.post('Profiler.takePreciseCoverage', (error, response) => {
      if (error === null) scripts = response.result;
    });
    const called: CalledFunction[] = [];
    for (const { url, functions } of scripts.filter(isProgramScript))
      for (const { functionName: name, ranges } of functions) {
        // The first range is the whole function.
        const { startOffset: start, endOffset: end, count } = ranges[0];
        if (count === 0 || isGenerated(url, name, start)) continue;
        const func = getOrInsert(this.#functions, `${url} ${start}`, () => ({
          url,
          name,
          start,
          end,
          calls: 0,
        }));
        func.calls += count;
        called.push(func);
      }
    return called;
  }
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
  const aboutOnce = oftenEnough.filter(({ calls }) => calls <= CALLS_PER_EVENT_MAX * oftenEnough[0].calls);
  return aboutOnce.sort(compareLongestFirst).at(0);
}

function isProgramScript({ url }: Profiler.ScriptCoverage): boolean {
  return url.startsWith('file:') && isProgramFile(pathOf(url)) && !hasSimulatedTwin(url);
}

/**
 * Whether the user has not written this as a function. V8 reports the top level of a module as a function, and adds its
 * own, such as `<instance_members_initializer>`. The simulator puts a wrapper before a module's first line.
 */
function isGenerated(url: string, name: string, start: number): boolean {
  if (name !== '') return name.startsWith('<');
  const firstCodeOffset = getCompiledSource(url)?.search(/\S/) ?? 0;
  return start <= firstCodeOffset;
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

/** The function's place in the user's source. Undefined for a helper that esbuild has added, such as `__name`. */
function locateInSource({ url, name, start }: CalledFunction): CodePlace | undefined {
  const compiled = getCompiledSource(url);
  if (compiled !== undefined && name.startsWith('__')) return undefined;
  const linesBefore = (compiled ?? readFileSync(pathOf(url), 'utf8')).slice(0, start).split('\n');
  const position = { lineNumber: linesBefore.length - 1, columnNumber: linesBefore.at(-1)?.length };
  const { file, line } = sourceOf(url, position);
  return placeAt({ file, line, function: name }, performance.timeOrigin, SHOWN_LINES);
}
