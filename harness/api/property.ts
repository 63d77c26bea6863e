/**
 * Simulated clusters as a property for fast-check. Each run draws operations, faults and conditions from fast-check's
 * random source, so its seed and path repeat the run, and a failure shrinks to a few operations and faults.
 */
import { resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import * as fc from 'fast-check';
import { supportedKinds, type FaultFamily } from '../cluster/fault.ts';
import { simRuntime } from '../simulator/runtime.ts';
import { importUserModule } from '../base/loading/loader.ts';
import { LIMITS, withinLimit } from '../base/limits.ts';
import { checkFields, listFields } from '../base/loading/unknown-fields.ts';
import { guardExit, guardExitSync } from '../base/threads/exit-guard.ts';
import { rate, timeLimit } from '../generator/index.ts';
import { perfectOutcomes, simulate } from '../generator/simulate.ts';
import { loadTargetSync, assertNodeProgram } from '../run/target/load-target.ts';
import type { ProgramTarget, DefinedTarget as Target } from '../run/target/target.ts';
import { checkTargetFields } from '../run/target/target-fields.ts';
import { createGenerator, listRecordedOperations } from '../run/operations.ts';
import { fromHere, quoted } from '../base/shell.ts';
import { createRunDirectory } from '../store/directory.ts';
import { NANOS_PER_MS } from '../base/time.ts';
import { ScenarioArbitrary } from '../explore/shrink/arbitrary.ts';
import { describeScenario } from '../explore/describe.ts';
import type { Failure, Outcome } from '../explore/evaluate/evaluate.ts';
import { createLocalEvaluator } from '../explore/evaluate/local-evaluator.ts';
import type { Testbed } from '../run/testbed.ts';
import { writeRepro } from '../repro/run/repro.ts';
import { withoutGenerator, type Scenario } from '../repro/run/scenario.ts';
import { hashScenario } from '../explore/shrink/runner.ts';
import { failsAlike, type OriginalFailure } from '../explore/shrink/same-failure.ts';
import { buildShrinkRules } from '../explore/shrink/rules.ts';
import { drawScenario } from '../explore/strategies/swarm.ts';
import { stockTestbed } from '../stock/testbed.ts';
import { rewriteForFields } from '../plan/options.ts';
import { createPlan } from '../plan/plan.ts';
import { createSpace } from '../plan/search.ts';
import { duration } from '../plan/values.ts';
import { loadInMainContext } from './sandbox.ts';

/** Options of the simulated runs. All have defaults. */
export interface ClusterPropertyOptions {
  /** Name of a broken version of the target. */
  readonly variant?: string;
  /** The name of the workload. Default: the target's first workload. */
  readonly workload?: string;
  /** The number of nodes. Default: the target's `nodes`. */
  readonly nodes?: number;
  /** The number of clients. Default: 5. */
  readonly concurrency?: number;
  /** Operations per simulated second, across all clients. Default: 50. */
  readonly rate?: number;
  /** Fault types from `splitbrain/nemesis`. Each run picks some of them at random. Default: no faults. */
  readonly faults?: readonly FaultFamily[];
  /** How long clients work, in simulated time. Default: `5s`. */
  readonly timeLimit?: string;
  /** How long a client waits for one operation, in simulated time. Default: `1s`. */
  readonly operationTimeout?: string;
  /** The real time for shrinking a failure. Your test's timeout must be longer. Default: `30s`. */
  readonly shrinkBudget?: string;
  /** The results directory, into which `repro.json` is written. Default: `store`. */
  readonly out?: string;
}

// prettier-ignore
const OPTIONS = listFields<ClusterPropertyOptions>()(
  'variant', 'workload', 'nodes', 'concurrency', 'rate', 'faults', 'timeLimit', 'operationTimeout', 'shrinkBudget',
  'out',
);

interface FailureToShrink extends OriginalFailure {
  readonly foundAtMs: number;
  /** Set when the first `repro.json` is written. */
  directory: string | undefined;
}

interface SavedFailure {
  readonly failure: Failure;
  readonly file: string | undefined;
}

/**
 * Creates a fast-check property that asserts the target's claims in a simulated cluster.
 *
 * A run whose verdict is unknown does not count, as if it had not met fast-check's `pre`.
 *
 * @param target - the target, or the path or URL of the module whose default export it is. With a path or URL, a
 * `repro.json` is written that repeats the failure elsewhere.
 *
 * @throws UsageError when the target or an option is invalid
 *
 * @example
 * ```ts
 * import { clusterProperty, fc } from 'splitbrain/explore';
 * import { kill, partition } from 'splitbrain/nemesis';
 *
 * it('should satisfy its claims', async () => {
 *   const target = new URL('./my-target.ts', import.meta.url);
 *   await fc.assert(clusterProperty(target, { nodes: 3, faults: [partition, kill], timeLimit: '5s' }));
 * });
 * ```
 */
export function clusterProperty(
  target: Target | string | URL,
  options: ClusterPropertyOptions = {},
): fc.Property<[Scenario]> {
  // Inside a test runner's sandbox, the call is passed on to a copy of this module outside it.
  const main = loadInMainContext<{ clusterProperty: typeof clusterProperty }>(import.meta.url);
  if (main !== undefined) return main.clusterProperty(target, options);
  return new ClusterRuns(target, options).property;
}

class ClusterRuns {
  readonly #target: ProgramTarget;
  /** URL of the target's module, if known. */
  #module: string | undefined;
  readonly #options: ClusterPropertyOptions;
  readonly #draw: (seed: number) => Scenario;
  readonly #outcomes = new Map<string, Outcome>();
  readonly #found = new WeakMap<Scenario, SavedFailure>();
  #testbed: Testbed | undefined;
  #original: FailureToShrink | undefined;

  constructor(target: Target | string | URL, options: ClusterPropertyOptions) {
    checkFields(options, OPTIONS, 'clusterProperty');
    this.#module = resolveModule(target);
    const loaded = this.#module === undefined ? (target as Target) : loadTargetSync(this.#module);
    if (this.#module === undefined) checkTargetFields(loaded, `clusterProperty: ${loaded.name}`);
    assertNodeProgram(loaded, 'clusterProperty');
    this.#target = loaded;
    this.#options = options;
    try {
      this.#draw = planScenarios(this.#target, this.#module, options);
    } catch (error) {
      throw rewriteForFields(error, (field) => `clusterProperty: ${field}`);
    }
  }

  get property(): fc.Property<[Scenario]> {
    const testbed = { target: this.#target, families: this.#options.faults ?? [] };
    const budgetMs = duration('clusterProperty: shrinkBudget', this.#options.shrinkBudget ?? '30s');
    const hasTimeLeft = (): boolean =>
      this.#original === undefined || performance.now() - this.#original.foundAtMs < budgetMs;
    const draw = (seed: number): Scenario => {
      // fast-check draws only when it is not shrinking, so a new draw begins a new search.
      this.#original = undefined;
      return guardExitSync(() => this.#draw(seed));
    };
    const scenarios = new ScenarioArbitrary(draw, buildShrinkRules(testbed), hasTimeLeft);
    return fc.property(
      scenarios.map((scenario) => this.#withPrintedForm(scenario)),
      (scenario) => this.#run(scenario),
    );
  }

  async #run(scenario: Scenario): Promise<void> {
    const outcome = await this.#evaluate(scenario);
    const { valid, failure } = outcome;
    fc.pre(valid !== 'unknown');
    if (failure === undefined) return;
    // While shrinking, a different failure counts as a pass, so that the result still shows the original one.
    if (this.#original !== undefined && !failsAlike(outcome, this.#original)) return;
    this.#original ??= { ...outcome, failure, foundAtMs: performance.now(), directory: undefined };
    this.#found.set(scenario, { failure, file: this.#writeRepro(scenario, failure, this.#original) });
    throw new Error(`${failure.kind}: ${failure.summary}`);
  }

  /** Shrinking may try the same scenario more than once, so outcomes are kept. */
  async #evaluate(scenario: Scenario): Promise<Outcome> {
    this.#testbed ??= await this.#loadTestbed();
    const digest = hashScenario(scenario);
    const evaluator = createLocalEvaluator(this.#testbed);
    const outcome = this.#outcomes.get(digest) ?? (await guardExit(() => evaluator.evaluate(scenario)));
    this.#outcomes.set(digest, outcome);
    return outcome;
  }

  async #loadTestbed(): Promise<Testbed> {
    const target = this.#target;
    // A target passed as a value has no URL. Its node module serves instead, if it exports the target as its default.
    if (this.#module === undefined && (await importUserModule(target.nodeModule))['default'] === target)
      this.#module = target.nodeModule;
    return { ...stockTestbed(target, this.#module ?? ''), families: this.#options.faults ?? [] };
  }

  /** Writes `repro.json` if the target's module is known. Each smaller failure overwrites the previous one. */
  #writeRepro(scenario: Scenario, failure: Failure, original: FailureToShrink): string | undefined {
    if (this.#module === undefined) return undefined;
    const { out = 'store' } = this.#options;
    original.directory ??= createRunDirectory(out, this.#target.name, new Date(), scenario.seed);
    const named = { ...scenario, target: fileURLToPath(this.#module) };
    return writeRepro(original.directory, { scenario: named, failure });
  }

  /** The scenario, with the text that fast-check prints for it. */
  #withPrintedForm(scenario: Scenario): Scenario {
    const printed: Scenario = { ...scenario };
    const value = (): string => formatCounterexample(printed, this.#found.get(printed));
    return Object.defineProperty(printed, fc.toStringMethod, { value });
  }
}

function formatCounterexample(scenario: Scenario, found: SavedFailure | undefined): string {
  const table = describeScenario(scenario);
  if (found === undefined) return `\n${table}\n`;
  const { failure, file } = found;
  const hint =
    file === undefined
      ? "To save this failure as a repro.json that you can replay, pass clusterProperty the URL of the target's module."
      : `Saved the failure to ${fromHere(file)}, with a regression test next to it. ` +
        `To replay the failure: npx splitbrain replay ${quoted(fromHere(file))}`;
  return `\n${failure.kind}: ${failure.summary}\n\n${table}\n\n${hint}\n`;
}

/** The URL of the target's module; undefined for a target that was passed as a value. */
function resolveModule(target: Target | string | URL): string | undefined {
  if (target instanceof URL) return target.href;
  if (typeof target !== 'string') return undefined;
  return target.startsWith('file:') ? target : pathToFileURL(resolve(target)).href;
}

/** Draws scenarios with explicit operations. These can be shrunk, and do not depend on the outcomes of earlier ones. */
function planScenarios(
  target: ProgramTarget,
  module: string | undefined,
  options: ClusterPropertyOptions,
): (seed: number) => Scenario {
  const { faults = [], nodes = target.nodes } = options;
  const reference = module === undefined ? target.name : fileURLToPath(module);
  const stock = stockTestbed(target, module ?? '');
  // Claims may also name families that this property does not use.
  const testbed = { ...stock, families: [...stock.families, ...faults] };
  const plan = createPlan({ reference, testbed, runtime: simRuntime }, { ...options, nodes }, 'property');
  const [workload] = plan.workloads;
  const { rate: perSecond, timeLimit: timeLimitMs } = plan.values;
  const expectedOperations = (perSecond * timeLimitMs) / 1000;
  withinLimit(LIMITS.operations, '--rate: with this --time-limit', Math.ceil(expectedOperations));
  const parts = faults.map((family) => ({ family, kinds: supportedKinds(family, simRuntime.abilities) }));
  const space = createSpace(plan, { parts });
  return (seed) => {
    const drawn = withoutGenerator(drawScenario(space, String(seed)));
    const { concurrency } = drawn;
    const generator = createGenerator(workload, 'generator', { concurrency });
    const work = timeLimit(timeLimitMs, rate(perSecond, generator));
    // The generator runs against an imaginary system that never fails, only to list its operations.
    const history = simulate(work, perfectOutcomes, {
      clients: concurrency,
      seed: String(seed),
      operationsMax: Math.ceil(2 * expectedOperations),
    });
    return { ...drawn, operations: listRecordedOperations(history, concurrency, timeLimitMs * NANOS_PER_MS) };
  };
}
