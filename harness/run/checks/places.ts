/**
 * Gives problems a `place`: the line of the user's code at which an assertion failed or an error was thrown, with the
 * lines around it. Checkers read no files, so they only hand over a stack trace.
 *
 * A stack trace comes from the system under test and could name any file, while reports get published. So a file is
 * opened only if it is one of the *target's scripts* (its modules, and the files that they import), a built-in target,
 * or for an uncaught error a script of an installed package.
 */
import { resolve } from 'node:path';
import type { Plugin } from 'esbuild';
import { SCRIPT } from '../../base/loading/compile.ts';
import { STOCK } from '../../base/loading/entry-points.ts';
import { definitionOf } from '../../base/mistake.ts';
import { framesIn, isOfHarness, isOfPackage, pathOf, type StackFrame } from '../../base/stack.ts';
import { brokenTitle } from '../../history/assertions.ts';
import { UNCAUGHT_KIND } from '../../history/external/background.ts';
import type { Problem } from '../../history/checker.ts';
import { STARTUP } from '../../history/external/startup.ts';
import { placeAt, withoutPasswords } from '../../platform/read-place.ts';
import type { CheckResult, TestPlan } from '../../store/results.ts';
import type { Target } from '../target/target.ts';

export interface TargetCode {
  readonly target: Target;
  readonly targetModule: string;
}

interface RunWithCode extends TargetCode {
  /** The run's start time shows whether a file has changed since. */
  readonly plan: Pick<TestPlan, 'started'>;
}

/** A frame of a stack trace with its line break. It ends like `file.ts:3:7)`, or with ` {` if the error has fields. */
const FRAME_LINE = /\n +at .*[\d)](?= \{$|$)/gm;

const scriptsByTarget = new WeakMap<Target, Promise<ReadonlySet<string>>>();

/** Returns the checks with a `place` for each problem whose line is known. The field `stack` is removed. */
export async function addCodeLocations(
  checks: readonly CheckResult[],
  run: RunWithCode,
): Promise<CheckResult[]> {
  return Promise.all(
    checks.map(async (check) => ({
      ...check,
      problems: await Promise.all(check.problems.map((problem) => addPlace(problem, check.checker, run))),
    })),
  );
}

/**
 * A problem gets its place in one of three ways: the crash of an external system from its stack trace, a node program's
 * failure from its stack trace, and a node program's broken invariant from the invariant's definition. A `place` that
 * the problem has already is kept.
 */
async function addPlace({ stack, ...problem }: Problem, checker: string, run: RunWithCode): Promise<Problem> {
  const isCrash = problem.kind === UNCAUGHT_KIND || checker === STARTUP;
  // A crash may be inside a library, so its explanation keeps all frames.
  if (stack !== undefined && isCrash) return { ...(await findPlaceOfCrash(stack, run)), ...problem };
  const frames =
    stack === undefined ? findInvariantDefinition(problem, run) : await findTargetFrames(stack, run);
  if (frames.length === 0) return problem;
  const place = placeAt(frames[0], Date.parse(run.plan.started));
  return { place, ...problem, explanation: removeOtherFrames(problem.explanation, frames) };
}

/** Finds where an application's instance has thrown: in one of the target's scripts, or in an installed package. */
async function findPlaceOfCrash(stack: string, run: RunWithCode): Promise<Pick<Problem, 'place'>> {
  const scripts = await getTargetScripts(run);
  const innermost = listScriptFrames(stack).find((frame) => scripts.has(frame.file) || isOfPackage(frame));
  if (innermost === undefined) return {};
  return { place: withoutPasswords(placeAt(innermost, Date.parse(run.plan.started))) };
}

/** Returns the frames that name a line of a JavaScript or TypeScript file outside the harness, innermost first. */
function listScriptFrames(stack: string): StackFrame[] {
  // A relative path, or a path with `..`, could pass for a file in a trusted folder.
  const isScriptPath = (file: string): boolean => SCRIPT.test(file) && file === resolve(file);
  return framesIn(stack).filter((frame) => frame.line > 0 && isScriptPath(frame.file) && !isOfHarness(frame));
}

/** A node program's broken invariant has no stack trace, so its place is where the target defines the invariant. */
function findInvariantDefinition({ title }: Problem, { target }: TargetCode): StackFrame[] {
  const invariants = Object.entries<unknown>(target.invariants ?? {});
  const [, invariant] = invariants.find(([name]) => brokenTitle(name) === title) ?? [];
  const frame = typeof invariant === 'function' ? definitionOf(invariant) : undefined;
  return frame === undefined ? [] : [frame];
}

/** Removes the frames of other files from a text, where they would bury `keptFrames`. The node's log has all frames. */
function removeOtherFrames(text: string, keptFrames: readonly StackFrame[]): string {
  const keptFiles = new Set(keptFrames.map(({ file }) => file));
  const isKept = (line: string): boolean => framesIn(line).some(({ file }) => keptFiles.has(file));
  return text.replaceAll(FRAME_LINE, (line) => (isKept(line) ? line : ''));
}

/** Whether the file belongs to a built-in target, or to the library on which users' node programs build. */
function isBuiltIn({ file }: Pick<StackFrame, 'file'>): boolean {
  return file.startsWith(STOCK);
}

/**
 * Returns the frames of a stack trace that are in a node program's code, innermost first. Frames in built-in code count
 * only if there is none in the user's code, because users can fix only their own code.
 */
export async function findTargetFrames(stack: string, code: TargetCode): Promise<StackFrame[]> {
  // An external system does not fail inside the target's scripts, and those may hold the system's passwords.
  if (code.target.system !== undefined) return [];
  const frames = listScriptFrames(stack);
  const builtInFrames = frames.filter(isBuiltIn);
  if (builtInFrames.length === frames.length) return builtInFrames;
  const scripts = await getTargetScripts(code);
  const userFrames = frames.filter((frame) => scripts.has(frame.file) && !isBuiltIn(frame));
  return userFrames.length > 0 ? userFrames : builtInFrames;
}

function getTargetScripts(code: TargetCode): Promise<ReadonlySet<string>> {
  return scriptsByTarget.getOrInsertComputed(code.target, () => findTargetScripts(code));
}

/**
 * Returns the paths of the target's modules and of the files that they import, except installed packages and
 * splitbrain. It lets esbuild follow the imports, which runs no code, and discards the bundle.
 */
async function findTargetScripts({ target, targetModule }: TargetCode): Promise<ReadonlySet<string>> {
  const versions = [target, ...Object.values(target.variants ?? {})];
  const programUrls = versions.flatMap(({ nodeModule }) => nodeModule ?? []);
  const entryPoints = [targetModule, ...programUrls]
    .filter((url) => URL.parse(url)?.protocol === 'file:')
    .map(pathOf);
  const scripts = new Set(entryPoints);
  const collectScripts: Plugin = {
    name: 'collect-scripts',
    setup(bundler) {
      bundler.onLoad({ filter: /./ }, ({ path: file }) => {
        const isLibrary = isOfPackage({ file }) || isOfHarness({ file }) || isBuiltIn({ file });
        // With empty contents, esbuild does not follow the library's imports.
        if (isLibrary) return { contents: '' };
        scripts.add(file);
        return undefined;
      });
    },
  };
  const { build } = await import('esbuild');
  // Errors are ignored: only the walk through the imports matters, and esbuild continues it after an error.
  await build({
    entryPoints,
    bundle: true,
    write: false,
    // Any existing directory will do. The default is the one in which the process loaded esbuild, which may be gone.
    absWorkingDir: STOCK,
    outdir: STOCK,
    platform: 'node',
    format: 'esm',
    external: ['splitbrain'],
    logLevel: 'silent',
    plugins: [collectScripts],
  }).catch(() => undefined);
  return scripts;
}
