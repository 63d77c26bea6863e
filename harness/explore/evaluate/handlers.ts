/**
 * Finds the functions of a node program that run in chosen turns of a simulation, by V8's counters of calls. A stack
 * would not do: it shows only the dispatcher when a message arrives, and nothing after an `await`.
 *
 * V8 has one mode of counting for a process. A process that has done this can measure no coverage afterwards.
 */
import { readFileSync } from 'node:fs';
import { Session, type Profiler } from 'node:inspector';
import { pathOf, sourceOf } from '../../base/stack.ts';
import type { CodePlace } from '../../history/code-place.ts';
import { placeAt } from '../../platform/read-place.ts';
import { getCompiledSource } from '../../base/loading/loader.ts';
import { hasSimulatedTwin } from '../../simulator/builtins/modules/scripts.ts';
import type { SimJournal } from '../../simulator/world.ts';
import { isOfProgram } from '../coverage/program.ts';
import type { Handled } from './events.ts';

interface Called {
  readonly url: string;
  readonly name: string;
  /** Offsets in the script. */
  readonly start: number;
  readonly end: number;
  /** In the whole run. */
  calls: number;
}

const FUNCTIONS_MAX = 120;
/** V8 counts a call for each `await` from which a function goes on. */
const RESUMPTIONS = 3;
/** Lines of source that show the beginning of a function. */
const BODY = { before: 0, after: 9 };

export class CallCounter implements SimJournal {
  readonly #session = new Session();
  readonly #functions = new Map<string, Called>();
  readonly #byTurn: Map<number, Called[]>;
  #turn = 0;
  #isWatching = false;

  constructor(turns: readonly number[]) {
    this.#byTurn = new Map(turns.map((turn) => [turn, []]));
    this.#session.connect();
    this.#session.post('Profiler.enable');
    this.#session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
  }

  event(): void {
    this.#isWatching = this.#byTurn.has(++this.#turn);
    if (this.#isWatching) this.#take();
  }

  settled(): void {
    if (this.#isWatching) this.#byTurn.set(this.#turn, this.#take());
    this.#isWatching = false;
  }

  stop(): void {
    // A run ends within its last event, which may be a chosen one.
    this.settled();
    this.#take();
    this.#session.disconnect();
  }

  /** The event's handler, and then its other functions, the rarest first. `alike` counts the events of its type. */
  codeOf({ turns, what, name = what === 'start' ? what : '' }: Handled, alike: number): CodePlace[] {
    const ranIn = (turn: number): Called[] => this.#byTurn.get(turn) ?? [];
    const all = [...new Set(turns.flatMap(ranIn))];
    const ranked = all
      .filter((one) => one.name !== '' || !all.some((other) => isWithin(one, other)))
      .sort((a, b) => a.calls - b.calls || sizeOf(b) - sizeOf(a));
    const first = ranked.filter((one) => ranIn(turns[0]).includes(one));
    const handler = handlerAmong(first, name.slice(name.lastIndexOf('.') + 1), Math.max(1, alike));
    const told = [...new Set(handler === undefined ? ranked : [handler, ...ranked])].slice(0, FUNCTIONS_MAX);
    return told
      .flatMap(placeOf)
      .map(({ source, ...place }, index) => (index === 0 && source ? { ...place, source } : place));
  }

  /** The program's functions that were called since the last time. */
  #take(): Called[] {
    let scripts: readonly Profiler.ScriptCoverage[] = [];
    // A session within the thread answers before `post` returns.
    this.#session.post('Profiler.takePreciseCoverage', (error, answer) => {
      if (error === null) scripts = answer.result;
    });
    return scripts
      .filter(({ url }) => url.startsWith('file:') && isOfProgram(pathOf(url)) && !hasSimulatedTwin(url))
      .flatMap(({ url, functions }) =>
        functions.flatMap(
          ({ functionName: name, ranges: [{ startOffset: start, endOffset: end, count }] }) => {
            if (count === 0 || name.startsWith('<') || isOfLoader(url, name, start)) return [];
            const called = this.#functions.get(`${url} ${start}`) ?? { url, name, start, end, calls: 0 };
            this.#functions.set(`${url} ${start}`, called);
            called.calls += count;
            return called;
          },
        ),
      );
  }
}

/**
 * The function that is named after the event's type. Otherwise the largest that ran about once for each event of that
 * type, because a dispatcher also runs for the others.
 */
function handlerAmong(functions: readonly Called[], type: string, alike: number): Called | undefined {
  const named = functions.filter(
    ({ name }) => type !== '' && lettersOf(name).replace(/^(on|handle)/, '') === lettersOf(type),
  );
  const regular = functions.filter(({ calls }) => calls >= alike);
  const [largest] = regular
    .filter(({ calls }) => calls <= RESUMPTIONS * regular[0].calls)
    .sort((a, b) => sizeOf(b) - sizeOf(a));
  return named.find(({ name }) => !/^#(?!on|handle)/.test(name)) ?? named.at(0) ?? largest;
}

/** The top level of a module, and the functions that the simulator puts before its first line. */
function isOfLoader(url: string, name: string, start: number): boolean {
  return name === '' && start <= (getCompiledSource(url)?.search(/\S/) ?? 0);
}

function sizeOf({ start, end }: Called): number {
  return end - start;
}

function isWithin(inner: Called, outer: Called): boolean {
  return inner.url === outer.url && outer.start < inner.start && inner.end <= outer.end;
}

function lettersOf(name: string): string {
  return name.toLowerCase().replaceAll(/[^a-z]/g, '');
}

/** Empty for a function that esbuild has added. */
function placeOf({ url, name, start }: Called): CodePlace[] {
  const compiled = getCompiledSource(url);
  if (compiled !== undefined && name.startsWith('__')) return [];
  const lines = (compiled ?? readFileSync(pathOf(url), 'utf8')).slice(0, start).split('\n');
  const { file, line } = sourceOf(url, { lineNumber: lines.length - 1, columnNumber: lines.at(-1)?.length });
  return [placeAt({ file, line, function: name }, performance.timeOrigin, BODY)];
}
