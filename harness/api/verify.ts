/** Runs a suite of one test inside another test runner. It is judged like any suite, and throws unless it passes. */
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { gateSummary } from '../../reports/suite/gate-terminal.ts';
import { UsageError } from '../base/errors.ts';
import { LIMITS, withinLimit } from '../base/limits.ts';
import { guardExit } from '../base/threads/exit-guard.ts';
import { relativeTargetPath } from '../run/checkout.ts';
import { joinAttempts } from '../suite/attempts.ts';
import { type Place, requireConfig } from '../suite/config-shape.ts';
import type { EntryOptions, KnownFailure } from '../suite/config.ts';
import type { EntryVerdict, Gate } from '../suite/gate.ts';
import { judgeSuite } from '../suite/judge.ts';
import { Catalogue } from '../tasks/pages/catalogue.ts';
import { WHOLE } from '../suite/shards.ts';
import { prepareOutDirectory } from '../plan/values.ts';
import { terminalObserver } from '../tasks/common/terminal.ts';
import { type Selection, type SuiteSource, planSuite } from '../tasks/suite/plan.ts';
import { Simulators, runShard } from '../tasks/suite/run.ts';
import { loadInMainContext } from './sandbox.ts';

/** The options of `verifyTarget` and `verify`: the options of a suite's entry, and a few more. */
export interface VerifyOptions<Nemesis = unknown> extends EntryOptions<Nemesis> {
  /** Wall-clock time after which no new run starts. Default: no limit. */
  readonly budget?: string;
  /** Failures of this target that do not fail the test until they expire. */
  readonly knownFailures?: readonly Omit<KnownFailure, 'target'>[];
  /** The results directory, which receives failed runs and all runs outside the simulator. Default: `store`. */
  readonly out?: string;
  /** The number of parallel runs. Default: one for each CPU core. */
  readonly jobs?: number;
  /** Your own assertions, which run after a pass. For example, check `entry.succeeded` for enough writes. */
  readonly check?: (entry: EntryVerdict) => void;
  /** Abort this signal to stop the runs and remove their clusters. */
  readonly signal?: AbortSignal;
}

/** The target and its options, validated as far as possible without loading the target. */
export interface Verification {
  readonly source: SuiteSource;
  readonly store: string;
  readonly jobs: number;
  readonly check?: VerifyOptions['check'] | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Throws a UsageError that names the option. */
export function prepareVerification(reference: string | URL, options: VerifyOptions): Verification {
  const {
    budget,
    knownFailures,
    out = 'store',
    jobs = availableParallelism(),
    check,
    signal,
    ...test
  } = options;
  const target =
    reference instanceof URL ? relativeTargetPath(process.cwd(), fileURLToPath(reference)) : reference;
  const place: Place = (path) =>
    [`verify ${target}`, ...(path[0] === 'tests' ? path.slice(2) : path)].map(String).join(': ');
  if (!Number.isInteger(jobs) || jobs < 1)
    throw new UsageError(`${place(['jobs'])}: expected an integer above 0`);
  withinLimit(LIMITS.jobs, place(['jobs']), jobs);
  const config: unknown = {
    tests: [{ ...test, target }],
    budget,
    knownFailures: knownFailures?.map((known) => ({ variant: test.variant, ...known, target })),
  };
  requireConfig(config, place);
  return { source: { config, home: process.cwd(), place }, store: out, jobs, check, signal };
}

export function assertPasses(
  verification: Verification,
  simulators: Simulators,
  only?: Selection['only'],
): Promise<Gate> {
  return guardExit((exitRefused) => {
    const signal = AbortSignal.any([exitRefused, verification.signal ?? exitRefused]);
    return runAndJudge({ ...verification, signal }, simulators, only);
  });
}

async function runAndJudge(
  { source, store, check, signal }: Verification & { readonly signal: AbortSignal },
  simulators: Simulators,
  only?: Selection['only'],
): Promise<Gate> {
  const plan = await planSuite(source, { shard: WHOLE, only });
  const watch = { observer: terminalObserver(true), signal };
  const header = { ...plan.header, leftOut: 0 };
  const journal = await runShard(
    { ...plan, header },
    { store: prepareOutDirectory(store), simulators, watch },
  );
  const gate = judgeSuite(joinAttempts([journal]), store);
  if (gate.valid === true) {
    // A test runner prints nothing for a pass, so the user would not learn that some runs did not fit the budget.
    if (gate.entries.some(({ runs }) => runs.noTime > 0)) process.stderr.write(`note: ${gate.headline}\n`);
    for (const entry of gate.entries) check?.(entry);
    return gate;
  }
  const described = await new Catalogue(store).describeGateFindings(gate);
  // Test runners would show an AssertionError with an empty diff.
  throw new Error(gateSummary(described, { colour: false, width: 100, brief: true }));
}

/**
 * Tests a target as `splitbrain suite` would, and throws unless the target passes. Works in every test runner, for node
 * programs and external systems. Give the test a timeout that is long enough for all runs.
 *
 * @param target a registered name, a path relative to the working directory, or the URL of a module
 * @throws Error with the summary and the path of the report, if a run fails or the verdict is unknown
 * @throws UsageError if the target or an option is invalid
 * @example
 * import { test } from 'node:test';
 * test('likes', { timeout: 120_000 }, async () => void (await verifyTarget('./likes.ts', { runtime: 'sim' })));
 */
export async function verifyTarget<const Nemesis>(
  target: string | URL,
  options: VerifyOptions<Nemesis> = {},
): Promise<Gate> {
  const main = loadInMainContext<{ verifyTarget: typeof verifyTarget }>(import.meta.url);
  if (main !== undefined) return main.verifyTarget(target, options);
  const verification = prepareVerification(target, options);
  const simulators = new Simulators(verification.jobs);
  try {
    return await assertPasses(verification, simulators);
  } finally {
    await simulators.close();
  }
}
