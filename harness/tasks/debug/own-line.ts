/**
 * Finds the first of the user's lines that a turn of an application runs. Stepping there (first-line.ts) would take
 * minutes, because V8 cannot skip Node's own modules. So one run counts calls, to see which functions the turn runs.
 * In a second run, each of their statements has a breakpoint whose condition only takes a note.
 */
import { Session, type Debugger, type Profiler } from 'node:inspector';
import { findSourceMap } from 'node:module';
import { isSplitbrainFile } from '../../base/loading/entry-points.ts';
import { isOfPackage, pathOf, sourceOf } from '../../base/stack.ts';
import type { Testbed } from '../../run/testbed.ts';
import { runForNobody } from '../../simulator/guard/blame.ts';
import type { Stop } from './first-line.ts';
import type { Choice } from './points.ts';
import { revisitTurns, type Rehearsal, type Turn } from './rehearsal.ts';

/** The global function that the conditions call. */
const NOTE = '$splitbrainPassed';
/** Reading the counters takes milliseconds. After this many turns, a package is taken for the application itself. */
const PACKAGE_TURNS_MAX = 200;

type Statement = Omit<Stop, 'turn'>;
type Post = (method: string, parameters?: object) => unknown;

export async function findOwnLine(
  { turns, line }: Choice,
  rehearsal: Rehearsal,
  testbed: Testbed,
): Promise<Stop | undefined> {
  const found = await findCalls(turns, rehearsal, testbed);
  if (found === undefined) return undefined;
  const { turn, scripts } = found;
  const passed = new Set<Statement>();
  await inspectTurns([turn], rehearsal, testbed, (_turn, post) => {
    post('Debugger.enable');
    // The user's own `debugger` statements must not pause this run.
    post('Debugger.setSkipAllPauses', { skip: true });
    const statements = scripts.flatMap((script) => listStatements(script, post));
    Reflect.set(globalThis, NOTE, (at: number) => void passed.add(statements[at]));
    for (const [at, { location }] of statements.entries())
      post('Debugger.setBreakpoint', { location, condition: `${NOTE}(${at})` });
    return () => {
      post('Debugger.disable');
      Reflect.deleteProperty(globalThis, NOTE);
      return true;
    };
  });
  const first = [...passed].find(({ place }) => place.line === line) ?? [...passed].at(0);
  return first && { ...first, turn };
}

interface Calls {
  readonly turn: Turn;
  readonly scripts: readonly Profiler.ScriptCoverage[];
}

/** The first turn that calls the user's functions. A server from npm has none, so then its first request counts. */
async function findCalls(
  turns: readonly Turn[],
  rehearsal: Rehearsal,
  testbed: Testbed,
): Promise<Calls | undefined> {
  let found: Calls | undefined;
  await inspectTurns(turns, rehearsal, testbed, (turn, post) => {
    post('Profiler.takePreciseCoverage');
    return () => {
      const { result } = post('Profiler.takePreciseCoverage') as Profiler.TakePreciseCoverageReturnType;
      const scripts = result.filter(({ url }) => url.startsWith('file:') && !isSplitbrainFile(pathOf(url)));
      const own = scripts.filter(({ url }) => !isOfPackage({ file: pathOf(url) }));
      if (own.length > 0) found = { turn, scripts: own };
      else if (turn.what === 'request' && scripts.length > 0) found ??= { turn, scripts };
      return own.length > 0 || (found !== undefined && turns.indexOf(turn) >= PACKAGE_TURNS_MAX);
    };
  });
  return found;
}

/** Repeats the run. `begin` returns a function for the end of its turn, which says whether to stop. */
async function inspectTurns(
  turns: readonly Turn[],
  { run, timeouts }: Rehearsal,
  testbed: Testbed,
  begin: (turn: Turn, post: Post) => () => boolean,
): Promise<void> {
  const session = new Session();
  // A session within the thread answers before `post` returns.
  const post: Post = (method, parameters) => {
    let answer: unknown;
    session.post(method, parameters, (_error, result) => (answer = result));
    return answer;
  };
  session.connect();
  post('Profiler.enable');
  post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
  await revisitTurns({ scenario: run.scenario, testbed, timeouts, turns }, (turn, world, endRun) =>
    runForNobody(() => {
      const end = begin(turn, post);
      world.whenSettled(() => {
        if (end() || turn === turns.at(-1)) endRun();
      });
    }),
  ).finally(() => session.disconnect());
}

/** The statements of the script's functions that were called. */
function listStatements({ scriptId, url, functions }: Profiler.ScriptCoverage, post: Post): Statement[] {
  const { scriptSource = '' } = (post('Debugger.getScriptSource', { scriptId }) ?? {}) as {
    scriptSource?: string;
  };
  const map = findSourceMap(url);
  // The loader and the compiler add code before the first line.
  const isWritten = ({ lineNumber, columnNumber = 0 }: Debugger.Location): boolean =>
    map === undefined || 'originalSource' in map.findEntry(lineNumber, columnNumber);
  return functions.flatMap(({ ranges: [{ startOffset, count }] }) => {
    if (count === 0) return [];
    const lines = scriptSource.slice(0, startOffset).split('\n');
    const start = { scriptId, lineNumber: lines.length - 1, columnNumber: lines.at(-1)?.length };
    const answer = post('Debugger.getPossibleBreakpoints', { start, restrictToFunction: true });
    const { locations = [] } = (answer ?? {}) as { locations?: Debugger.Location[] };
    return locations.filter(isWritten).map((location) => ({ location, place: sourceOf(url, location) }));
  });
}
