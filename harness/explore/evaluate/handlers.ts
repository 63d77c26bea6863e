/**
 * Finds the functions of the program under test that run in chosen turns of a simulation, so that a report can show the
 * code that handled an event.
 *
 * It reads V8's call counters before and after each chosen turn. A stack trace would not do: when a message arrives, a
 * stack shows only the dispatcher, and after an `await` it shows nothing. V8 has one mode of counting for the whole
 * process, so a process that has used a `CallCounter` cannot measure coverage afterwards.
 */
import { readFileSync } from 'node:fs';
import { type Profiler, Session } from 'node:inspector';
import { getCompiledSource } from '../../base/loading/loader.ts';
import { pathOf, sourceOf } from '../../base/stack.ts';
import type { CodePlace } from '../../history/code-place.ts';
import { placeAt } from '../../platform/read-place.ts';
import { hasSimulatedTwin } from '../../simulator/builtins/modules/scripts.ts';
import type { SimJournal } from '../../simulator/world.ts';
import { isProgramFile } from '../coverage/bundle-program.ts';
import type { HandledEvent } from './events.ts';
import { type CalledFunction, rankFunctions } from './pick-handler.ts';

/** The list of an event's functions is stored with the report, so its length is limited. */
const LISTED_FUNCTIONS_MAX = 120;
const SHOWN_LINES = { before: 0, after: 9 };

/** Pass it to a simulation as the journal, and call `stop` after the run. */
export class CallCounter implements SimJournal {
  readonly #session = new Session();
  readonly #functions = new Map<string, CalledFunction>();
  readonly #functionsByTurn: Map<number, CalledFunction[]>;
  #currentTurn = 0;
  #isInChosenTurn = false;

  constructor(chosenTurns: readonly number[]) {
    this.#functionsByTurn = new Map(chosenTurns.map((turn) => [turn, []]));
    this.#session.connect();
    this.#session.post('Profiler.enable');
    this.#session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
  }

  /** The simulator calls this when a turn begins. */
  event(): void {
    this.#currentTurn++;
    this.#isInChosenTurn = this.#functionsByTurn.has(this.#currentTurn);
    // Reading the counters resets them, so the next reading has only the calls of this turn.
    if (this.#isInChosenTurn) this.#takeCalls();
  }

  /** The simulator calls this when a turn has ended. */
  settled(): void {
    if (this.#isInChosenTurn) this.#functionsByTurn.set(this.#currentTurn, this.#takeCalls());
    this.#isInChosenTurn = false;
  }

  stop(): void {
    // The simulator does not call `settled` for the last turn of a run, which may be a chosen turn.
    this.settled();
    // This reading completes each function's number of calls in the whole run.
    this.#takeCalls();
    this.#session.disconnect();
  }

  /** The functions that ran for this event, its handler first. Only the first has lines of source. */
  listCode(event: HandledEvent, sameTypeCount: number): CodePlace[] {
    const functionsByTurn = event.turns.map((turn) => this.#functionsByTurn.get(turn) ?? []);
    return rankFunctions(functionsByTurn, event, sameTypeCount)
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
        const newFunction = { url, name, start, end, calls: 0 };
        const func = this.#functions.getOrInsert(`${url} ${start}`, newFunction);
        func.calls += count;
        called.push(func);
      }
    return called;
  }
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

/** The function's place in the user's source. Undefined for a helper that esbuild has added, such as `__name`. */
function locateInSource({ url, name, start }: CalledFunction): CodePlace | undefined {
  const compiled = getCompiledSource(url);
  if (compiled !== undefined && name.startsWith('__')) return undefined;
  const linesBefore = (compiled ?? readFileSync(pathOf(url), 'utf8')).slice(0, start).split('\n');
  const position = { lineNumber: linesBefore.length - 1, columnNumber: linesBefore.at(-1)?.length };
  const { file, line } = sourceOf(url, position);
  return placeAt({ file, line, function: name }, performance.timeOrigin, SHOWN_LINES);
}
