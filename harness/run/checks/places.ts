/**
 * Leads from a problem to a line of the target's code. Checkers read no files, so they only hand over a stack.
 *
 * A stack comes from the system under test, and reports get published. So a frame counts only if its file is a script
 * that the target imports, or for an uncaught error one of an installed package. No other file is opened. Finding these
 * scripts takes a moment, which a run spends only if it has a problem with a stack.
 */
import { resolve } from 'node:path';
import type { Plugin } from 'esbuild';
import { getOrInsert } from '../../base/collections.ts';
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
  /** URL of the module whose default export is the target. */
  readonly targetModule: string;
}

const scriptsByTarget = new WeakMap<TargetCode['target'], Promise<ReadonlySet<string>>>();

/** The checks with a `place` for each problem that has one, and without their stacks. */
export async function addCodeLocations(
  checks: readonly CheckResult[],
  run: TargetCode & { readonly plan: Pick<TestPlan, 'started'> },
): Promise<CheckResult[]> {
  const placed = async ({ stack, ...problem }: Problem, checker: string): Promise<Problem> => {
    if (stack !== undefined && (problem.kind === UNCAUGHT_KIND || checker === STARTUP))
      return { ...(await placeUncaught(stack, run)), ...problem };
    const frames = stack === undefined ? invariantOf(problem, run) : await ownFrames(stack, run);
    if (frames.length === 0) return problem;
    const place = placeAt(frames[0], Date.parse(run.plan.started));
    return { place, ...problem, explanation: withOnly(frames, problem.explanation) };
  };
  return Promise.all(
    checks.map(async (check) => ({
      ...check,
      problems: await Promise.all(check.problems.map((one) => placed(one, check.checker))),
    })),
  );
}

/**
 * Where an instance or a driver threw: in one of the target's scripts, or in an installed package. The frames of the
 * libraries are the finding here, so they stay in the explanation.
 */
async function placeUncaught(
  stack: string,
  run: TargetCode & { readonly plan: Pick<TestPlan, 'started'> },
): Promise<Pick<Problem, 'place'>> {
  const scripts = await findScripts(run);
  const frame = listScriptFrames(stack).find((one) => scripts.has(one.file) || isOfPackage(one));
  if (frame === undefined) return {};
  return { place: withoutPasswords(placeAt(frame, Date.parse(run.plan.started))) };
}

function listScriptFrames(stack: string): StackFrame[] {
  return framesIn(stack).filter(
    (frame) =>
      frame.line > 0 && SCRIPT.test(frame.file) && frame.file === resolve(frame.file) && !isOfHarness(frame),
  );
}

function findScripts(code: TargetCode): Promise<ReadonlySet<string>> {
  return getOrInsert(scriptsByTarget, code.target, () => scriptsOf(code));
}

/** Where the target defines the invariant over all nodes that this problem is about. */
function invariantOf({ title }: Problem, { target }: TargetCode): StackFrame[] {
  const invariants = Object.entries<unknown>(target.invariants ?? {});
  const code = invariants.find(([name]) => brokenTitle(name) === title)?.[1];
  const frame = typeof code === 'function' ? definitionOf(code) : undefined;
  return frame === undefined ? [] : [frame];
}

/** The text without the frames of other files, which would bury the target's own. The node's log has them all. */
function withOnly(frames: readonly StackFrame[], text: string): string {
  const files = new Set(frames.map(({ file }) => file));
  return text.replaceAll(/\n +at .*[\d)](?= \{$|$)/gm, (line) =>
    framesIn(line).some(({ file }) => files.has(file)) ? line : '',
  );
}

/**
 * The frames of a stack in the target's own code, innermost first. Frames of stock code count only if there is none of
 * a user's, because users can mend only their own.
 */
export async function ownFrames(stack: string, code: TargetCode): Promise<StackFrame[]> {
  // An outside system runs none of the target's scripts, which may hold its passwords.
  if (code.target.system !== undefined) return [];
  const frames = listScriptFrames(stack);
  const stock = frames.filter(({ file }) => file.startsWith(STOCK));
  if (stock.length === frames.length) return stock;
  const scripts = await findScripts(code);
  const own = frames.filter(({ file }) => scripts.has(file) && !file.startsWith(STOCK));
  return own.length > 0 ? own : stock;
}

/** The target's modules and the files that they import, except installed packages and splitbrain. */
async function scriptsOf({ target, targetModule }: TargetCode): Promise<ReadonlySet<string>> {
  const programs = [target, ...Object.values(target.variants ?? {})].flatMap(
    ({ nodeModule }) => nodeModule ?? [],
  );
  const modules = [targetModule, ...programs]
    .filter((url) => URL.parse(url)?.protocol === 'file:')
    .map(pathOf);
  const scripts = new Set(modules);
  const noting: Plugin = {
    name: 'noting',
    setup(bundler) {
      bundler.onLoad({ filter: /./ }, ({ path: file }) => {
        if (isOfPackage({ file }) || isOfHarness({ file }) || file.startsWith(STOCK)) return { contents: '' };
        scripts.add(file);
        return undefined;
      });
    },
  };
  const { build } = await import('esbuild');
  // Only the walk through the imports matters, and it goes on after an error.
  await build({
    entryPoints: modules,
    bundle: true,
    write: false,
    // The default is the directory in which the process loaded esbuild, which may be gone.
    absWorkingDir: STOCK,
    outdir: STOCK,
    platform: 'node',
    format: 'esm',
    external: ['splitbrain'],
    logLevel: 'silent',
    plugins: [noting],
  }).catch(() => undefined);
  return scripts;
}
