/**
 * Describes mistakes in a user's target together with the line to fix. An error has a stack that names the line. A
 * function that returned a wrong value leaves no stack, so the inspector is asked where the function is defined.
 */
import type { Session } from 'node:inspector';
import { inspect } from 'node:util';
import { getOrInsert } from './collections.ts';
import { UsageError, isFetchFailure, messageOf } from './errors.ts';
import { type ScriptLocation, type StackFrame, placeName, sourceOf, userPlaceIn } from './stack.ts';

const GLOBAL_NAME = 'splitbrainSubject';

/** Error types that the JavaScript engine throws for programming mistakes. Other code rarely throws them. */
const PROGRAMMING_ERRORS: ReadonlySet<string> = new Set([
  'RangeError',
  'ReferenceError',
  'SyntaxError',
  'TypeError',
]);

const placesByFunction = new WeakMap<object, string>();
const scriptUrls = new Map<string, string>();

/**
 * The error's message, with the line of the user's code that threw it. If no such line is known, adds the place of
 * the called function. Messages of a `UsageError` stay as they are.
 */
export function describeThrown(error: unknown, called?: unknown): string {
  if (error instanceof UsageError) return error.message;
  const place = error instanceof Error ? userPlaceIn(error.stack ?? '') : undefined;
  return `${messageOf(error)}${place === undefined ? atFunction(called) : atPlace(place)}`;
}

/** Whether an error comes from wrong code, such as a misspelt name, and not from a failed operation. */
export function isProgrammingError(error: unknown): boolean {
  return error instanceof Error && PROGRAMMING_ERRORS.has(error.name) && !isFetchFailure(error);
}

/** Returns ` (at /home/me/target.ts:12)`, or an empty text if the place is unknown. */
export function atPlace(place: StackFrame | undefined): string {
  return place === undefined ? '' : ` (at ${placeName(place)})`;
}

/**
 * The place where a function is defined, in the form of `atPlace`. Empty for anything that is not a function in a
 * file.
 */
export function atFunction(code: unknown): string {
  return typeof code === 'function'
    ? getOrInsert(placesByFunction, code, () => atPlace(definitionOf(code)))
    : '';
}

/** Describes the value that a function returned, in a few words: `nothing`, `a function`, `5`. */
export function describeValue(value: unknown): string {
  if (value === undefined) return 'nothing';
  if (typeof value === 'function') return 'a function';
  return inspect(value, { depth: 0, breakLength: Infinity, maxArrayLength: 3, maxStringLength: 50 });
}

/**
 * Asks the inspector, the only way to find out where a function is defined. It needs a tenth of a second to list the
 * scripts, so it lists them only when a script is new.
 */
export function definitionOf(code: object): StackFrame | undefined {
  const session = new (process.getBuiltinModule('node:inspector').Session)();
  let place: StackFrame | undefined;
  session.connect();
  Reflect.set(globalThis, GLOBAL_NAME, code);
  try {
    // The session delivers each answer before `post` returns.
    session.post('Runtime.evaluate', { expression: `globalThis.${GLOBAL_NAME}` }, (_, { result }) => {
      session.post(
        'Runtime.getProperties',
        { objectId: result.objectId ?? '' },
        (__, { internalProperties }) => {
          const location = internalProperties?.find(({ name }) => name === '[[FunctionLocation]]')?.value
            ?.value as (ScriptLocation & { readonly scriptId: string }) | undefined;
          if (location === undefined) return;
          if (!scriptUrls.has(location.scriptId)) listScripts(session, location.scriptId);
          const script = scriptUrls.get(location.scriptId);
          if (script?.startsWith('file:') === true) place = { function: '', ...sourceOf(script, location) };
        },
      );
    });
  } finally {
    Reflect.deleteProperty(globalThis, GLOBAL_NAME);
    session.disconnect();
  }
  return place;
}

/**
 * The profiler lists only scripts whose functions have run, and the debugger lists all. The debugger is the last
 * resort, because promises stay slower in a process that has ever enabled it.
 */
function listScripts(session: Session, wanted: string): void {
  session.post('Profiler.getBestEffortCoverage', (error, coverage) => {
    if (error === null) for (const { scriptId, url } of coverage.result) scriptUrls.set(scriptId, url);
  });
  if (scriptUrls.has(wanted)) return;
  session.on('Debugger.scriptParsed', ({ params }) => scriptUrls.set(params.scriptId, params.url));
  session.post('Debugger.enable');
}
