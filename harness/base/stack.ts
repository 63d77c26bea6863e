/**
 * Finds the file and line of a call or an error from the stack. The code of a target runs between frames of the
 * harness and of Node.js, and only the target's own line helps its author.
 */
import { findSourceMap } from 'node:module';
import { sep } from 'node:path';
import { fileURLToPath } from 'node:url';

export interface StackFrame {
  /** Empty for a function without a name. */
  readonly function: string;
  /** A path; `node:…` for the internals of Node.js; empty for JavaScript built-ins. */
  readonly file: string;
  /** Lines and columns count from 1. */
  readonly line: number;
  readonly column?: number;
}

/** How many frames `stackHere` captures. No call that the simulator's guard checks is this deep. */
const FRAMES_MAX = 100;

const HARNESS = fileURLToPath(new URL('..', import.meta.url));

/** The frames that led to the running call of `callee`, innermost first. */
export function captureCallSites(callee: (...given: never[]) => unknown): NodeJS.CallSite[] {
  const before = {
    prepare: Reflect.get(Error, 'prepareStackTrace') as unknown,
    limit: Error.stackTraceLimit,
  };
  const holder: { stack?: NodeJS.CallSite[] } = {};
  Error.stackTraceLimit = FRAMES_MAX;
  Error.prepareStackTrace = (_, sites) => sites;
  Error.captureStackTrace(holder, callee);
  const { stack = [] } = holder;
  Reflect.set(Error, 'prepareStackTrace', before.prepare);
  Error.stackTraceLimit = before.limit;
  return stack;
}

/** Creates an error without a stack trace, which would take longer to capture than a simulated request takes. */
export function withoutStack<T>(create: () => T): T {
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = 0;
  try {
    return create();
  } finally {
    Error.stackTraceLimit = limit;
  }
}

/** The script that has called `callee`, as Node.js names it: a URL with its query, or the path of a CommonJS file. */
export function findCallingScript(callee: (...given: never[]) => unknown): string {
  return captureCallSites(callee).at(0)?.getFileName() ?? '';
}

/** V8 hides the function of a frame in strict mode. */
export function isCalledByStrictCode(callee: (...given: never[]) => unknown): boolean {
  return captureCallSites(callee).at(0)?.getFunction() === undefined;
}

/** The current stack, innermost frame first, without this function. */
export function stackHere(): StackFrame[] {
  return captureCallSites(stackHere).map((site) => ({
    function: site.getFunctionName() ?? '',
    ...sourceOf(site.getFileName() ?? '', {
      lineNumber: (site.getLineNumber() ?? 0) - 1,
      columnNumber: (site.getColumnNumber() ?? 0) - 1,
    }),
  }));
}

/** A place in a script as the debugger and source maps give it. Both count from 0. */
export interface ScriptLocation {
  readonly lineNumber: number;
  readonly columnNumber?: number | undefined;
}

/** The place in the original source, if the script was compiled or bundled. */
export function sourceOf(
  script: string,
  { lineNumber, columnNumber = 0 }: ScriptLocation,
): Pick<StackFrame, 'file' | 'line' | 'column'> {
  const source = findSourceMap(script)?.findEntry(lineNumber, columnNumber);
  return source !== undefined && 'originalSource' in source
    ? {
        file: pathOf(source.originalSource),
        line: source.originalLine + 1,
        column: source.originalColumn + 1,
      }
    : { file: pathOf(script), line: lineNumber + 1, column: columnNumber + 1 };
}

/**
 * A frame in the text of a stack: `at run (file:///home/me/node.ts:12:3)`. The stack of a syntax error begins with
 * the place alone: `/home/me/node.ts:12`. `inspect` adds a brace to the last frame of an error that has fields.
 */
const FRAME =
  /^(?: +at (?:async )?(?:(?:([^(\n]*) )?\()?)?((?:file:\/\/)?\/.+?):(\d{1,9})(?::(\d{1,9}))?\)?(?: \{|,)?$/gm;

/** The frames in the text of a stack that name a file, innermost first. The text may be anything. */
export function framesIn(stack: string): StackFrame[] {
  return [...stack.matchAll(FRAME)].flatMap((match) => {
    const [name = '', file = '', line, column = '']: (string | undefined)[] = match.slice(1);
    try {
      const frame = { function: name, file: pathOf(file), line: Number(line) };
      return column === '' ? frame : { ...frame, column: Number(column) };
    } catch {
      // A malformed URL names no file.
      return [];
    }
  });
}

/** The innermost frame in a user's own file, from the text of a stack. */
export function userPlaceIn(stack: string): StackFrame | undefined {
  return framesIn(stack).find((place) => !isOfHarness(place) && !isOfPackage(place));
}

export function pathOf(file: string): string {
  return file.startsWith('file:') ? fileURLToPath(file) : file;
}

export function isOfNode({ file }: Pick<StackFrame, 'file'>): boolean {
  return file.startsWith('node:');
}

export function isOfHarness({ file }: StackFrame | Pick<StackFrame, 'file'>): boolean {
  return file.startsWith(HARNESS);
}

export function isOfPackage({ file }: Pick<StackFrame, 'file'>): boolean {
  return file.includes(`${sep}node_modules${sep}`);
}

/** Formats a place for people: `/home/me/node.ts:12`. */
export function placeName(place: StackFrame | undefined): string {
  return place === undefined ? 'somewhere' : `${place.file}:${place.line}`;
}
