/**
 * Finds the first line of the user's own code that a turn of an application runs. Single-stepping (first-line.ts) would
 * take minutes, because V8 cannot skip Node's own modules. So one run uses call counts to learn which functions the
 * turn runs. A second run gives each of their statements a breakpoint whose condition only records that it ran.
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

/** The name of the global function that the conditions of the breakpoints call. */
const RECORD_FUNCTION = '$splitbrainPassed';
/** Reading the call counts takes milliseconds. After this many turns without user code, a stop in a package is used. */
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
  const executed = new Set<Statement>();
  await inspectTurns([turn], rehearsal, testbed, (_turn, post) => {
    post('Debugger.enable');
    // The user's own `debugger` statements must not pause this run.
    post('Debugger.setSkipAllPauses', { skip: true });
    const statements = scripts.flatMap((script) => listStatements(script, post));
    Reflect.set(globalThis, RECORD_FUNCTION, (index: number) => void executed.add(statements[index]));
    for (const [index, { location }] of statements.entries())
      post('Debugger.setBreakpoint', { location, condition: `${RECORD_FUNCTION}(${index})` });
    return () => {
      post('Debugger.disable');
      Reflect.deleteProperty(globalThis, RECORD_FUNCTION);
      return true;
    };
  });
  const first = [...executed].find(({ place }) => place.line === line) ?? [...executed].at(0);
  return first && { ...first, turn };
}

interface CalledScripts {
  readonly turn: Turn;
  readonly scripts: readonly Profiler.ScriptCoverage[];
}

/** Finds the first turn that calls the user's functions. For a server from npm, finds the turn of its first request. */
async function findCalls(
  turns: readonly Turn[],
  rehearsal: Rehearsal,
  testbed: Testbed,
): Promise<CalledScripts | undefined> {
  let found: CalledScripts | undefined;
  await inspectTurns(turns, rehearsal, testbed, (turn, post) => {
    // Taking the counts also resets them.
    post('Profiler.takePreciseCoverage');
    return () => {
      const { result } = post('Profiler.takePreciseCoverage') as Profiler.TakePreciseCoverageReturnType;
      const scripts = result.filter(({ url }) => url.startsWith('file:') && !isSplitbrainFile(pathOf(url)));
      const userScripts = scripts.filter(({ url }) => !isOfPackage({ file: pathOf(url) }));
      if (userScripts.length > 0) found = { turn, scripts: userScripts };
      else if (turn.what === 'request' && scripts.length > 0) found ??= { turn, scripts };
      return userScripts.length > 0 || (found !== undefined && turns.indexOf(turn) >= PACKAGE_TURNS_MAX);
    };
  });
  return found;
}

/** Repeats the run. `onTurnStart` returns a callback for the end of the turn, which returns true to end the run. */
async function inspectTurns(
  turns: readonly Turn[],
  { run, timeouts }: Rehearsal,
  testbed: Testbed,
  onTurnStart: (turn: Turn, post: Post) => () => boolean,
): Promise<void> {
  const session = new Session();
  // A session within the thread answers before `post` returns.
  const post: Post = (method, parameters) => {
    let response: unknown;
    session.post(method, parameters, (_error, result) => (response = result));
    return response;
  };
  session.connect();
  post('Profiler.enable');
  post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
  await revisitTurns({ scenario: run.scenario, testbed, timeouts, turns }, (turn, world, endRun) =>
    runForNobody(() => {
      const onTurnEnd = onTurnStart(turn, post);
      world.whenSettled(() => {
        if (onTurnEnd() || turn === turns.at(-1)) endRun();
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
  const isInOriginalSource = ({ lineNumber, columnNumber = 0 }: Debugger.Location): boolean =>
    map === undefined || 'originalSource' in map.findEntry(lineNumber, columnNumber);
  return functions.flatMap(({ ranges: [{ startOffset, count }] }) => {
    if (count === 0) return [];
    const lines = scriptSource.slice(0, startOffset).split('\n');
    const start = { scriptId, lineNumber: lines.length - 1, columnNumber: lines.at(-1)?.length };
    const response = post('Debugger.getPossibleBreakpoints', { start, restrictToFunction: true });
    const { locations = [] } = (response ?? {}) as { locations?: Debugger.Location[] };
    return locations
      .filter(isInOriginalSource)
      .map((location) => ({ location, place: sourceOf(url, location) }));
  });
}
