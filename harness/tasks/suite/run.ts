/**
 * Runs one shard of a suite: a run on each core, until the queue or the budget is spent. Simulated runs go to one pool
 * of processes and are not stored; other runs are commands. Reports, shrinking and the base wait until all runs have
 * ended, because they take the cores.
 */
import { join, resolve } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { UsageError, messageOf, ignoreErrors, HarnessError } from '../../base/errors.ts';
import { oneAtATime } from '../../base/settle.ts';
import type { Evaluator } from '../../explore/evaluate/evaluate.ts';
import { poolEvaluator } from '../../explore/evaluate/pool.ts';
import { type Rerun, Triage } from '../../findings/search/triage.ts';
import type { TestbedModules } from '../../run/testbed.ts';
import { plural, printable } from '../../base/words.ts';
import { createRun } from '../../run/new-run.ts';
import { formatRunCommand, findLeadingFailure } from '../../findings/gate/findings.ts';
import { type Journal, JournalWriter, type RunLine } from '../../suite/journal.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { PlannedEntry } from '../../suite/plan-entry.ts';
import { RunQueue, type QueuedRun } from '../../suite/queue.ts';
import { createSplitter } from '../../findings/gate/split-runs.ts';
import { formatDuration } from '../../base/time.ts';
import { type Watch, prepareSimulator } from '../common/cluster-steps.ts';
import { findRunKind } from '../common/run-kinds.ts';
import type { BaseSettings } from './base-checkout.ts';
import { tryOnBase } from './base.ts';
import { type FirstFailure, followUpFirstFailures, journalFindings, storeRepro } from './failures.ts';
import { launch } from './launch.ts';
import { type RunFacts, launchedFacts, simulatedFacts, troubleFacts } from './lines.ts';
import type { SuitePlan } from './plan.ts';
import { writeReplay } from '../../repro/tasks/suite-entry.ts';
import { isSimulator } from '../../base/simulators.ts';

/** Listing the faults of runs that did not fit takes time beyond the budget, so it covers only this many per entry. */
const UNRUN_SEEDS_MAX = 500;

/**
 * One pool for all targets, and one for the runs that count coverage, because counting slows a process down. A pool
 * starts a process only when there is a simulated run for it.
 */
export class Simulators {
  readonly jobs: number;
  readonly #pools = new Map<'plain' | 'coverage', Evaluator>();

  constructor(jobs: number) {
    this.jobs = jobs;
  }

  get(modules: TestbedModules, { coverage = false } = {}): Evaluator {
    const createPool = (): Evaluator => poolEvaluator(modules, { jobs: this.jobs, warm: 0, coverage });
    const pool = this.#pools.getOrInsertComputed(coverage ? 'coverage' : 'plain', createPool);
    return {
      width: pool.width,
      evaluate: (scenario, extras) => pool.evaluate(scenario, { ...extras, modules }),
      close: () => this.close(),
    };
  }

  async close(): Promise<void> {
    await Promise.all([...this.#pools.values()].map((pool) => pool.close()));
  }
}

export interface ShardContext {
  readonly store: string;
  /** The caller closes the pool. */
  readonly simulators: Simulators;
  readonly base?: BaseSettings | undefined;
  readonly watch: Watch;
}

/** Rejects only if the journal cannot be written. After an interruption, the journal has no end. */
export function runShard(plan: SuitePlan, context: ShardContext): Promise<Journal> {
  return new ShardRun(plan, { ...context, store: resolve(context.store) }).run();
}

interface SimulatedFailure extends Pick<FirstFailure, 'entryIndex' | 'scenario' | 'failure'> {
  readonly seed: string;
  /** Whether the triage has removed faults from the seed's scenario. */
  readonly hasAvoidedFaults: boolean;
}

class ShardRun {
  readonly #plan: SuitePlan;
  readonly #context: ShardContext;
  readonly #journal: JournalWriter;
  readonly #queue: RunQueue;
  readonly #begun = performance.now();
  /** The first failure for each entry and kind of failure. */
  readonly #firstFailures = new Map<string, FirstFailure>();
  /** By the index of the entry. */
  readonly #triages = new Map<number, Triage>();
  readonly #announced = new Set<string>();
  readonly #oneAtATime = oneAtATime();
  readonly #inProgress = new Set<QueuedRun>();
  #failedRunCount = 0;

  constructor(plan: SuitePlan, context: ShardContext) {
    this.#plan = plan;
    this.#context = context;
    this.#journal = new JournalWriter(context.store, plan.header);
    this.#queue = new RunQueue(plan.entries, plan.header.seed);
    for (const [entryIndex, { isTriaged, testbed }] of plan.entries.entries())
      if (isTriaged === true) this.#triages.set(entryIndex, new Triage({ families: testbed.families }));
  }

  async run(): Promise<Journal> {
    const { simulators, base, watch } = this.#context;
    // Stop the runs in progress, so that the user need not wait for them.
    const stop = (): void => void simulators.close();
    watch.signal.addEventListener('abort', stop);
    try {
      const entryCount = this.#plan.entries.filter(({ share }) => share.count > 0).length;
      const entries = plural(entryCount, 'entry', 'entries');
      const { seed } = this.#plan.header;
      this.#say(`running ${entries}, ${simulators.jobs} at a time, with seed ${seed}`, 'routine');
      await this.#prepareSimulators();
      await Promise.all(Array.from({ length: simulators.jobs }, () => this.#runWorker()));
      watch.observer.end();
      await this.#followUpFailures();
      if (base !== undefined)
        await tryOnBase(base, this.#plan, this.#journal, { jobs: simulators.jobs, watch });
      if (!watch.signal.aborted) this.#journal.close(this.#queue.left, this.#listUnrunFaults());
      return this.#journal;
    } finally {
      watch.signal.removeEventListener('abort', stop);
      watch.observer.end();
    }
  }

  async #followUpFailures(): Promise<void> {
    const { simulators, watch } = this.#context;
    // The triage of an entry stores its own examples, except for known failures, which it ignores.
    const untriaged = [...this.#firstFailures.values()].filter(
      ({ entry, lead }) => !entry.isTriaged || lead.status === 'known',
    );
    await followUpFirstFailures(untriaged, this.#journal, ({ modules }) => simulators.get(modules), watch);
    for (const [entryIndex, triage] of this.#triages) {
      const entry = this.#plan.entries[entryIndex];
      const evaluator = simulators.get(entry.testbed.modules);
      await journalFindings(triage, entryIndex, entry, this.#journal, { evaluator, watch });
    }
  }

  /** For each entry, the faults of the runs that did not fit into the budget. */
  #listUnrunFaults(): string[][] {
    return this.#queue.left.map((left, entryIndex) => {
      const { share, seedAt, listFaults } = this.#plan.entries[entryIndex];
      const first = share.first + share.count - left;
      const seeds = Array.from({ length: Math.min(left, UNRUN_SEEDS_MAX) }, (_, at) => seedAt(first + at));
      // An error here must not keep the journal from being closed.
      return [...new Set(seeds.flatMap((seed) => attempt(() => listFaults?.(seed)) ?? []))];
    });
  }

  get #leftMs(): number {
    if (this.#context.watch.signal.aborted) return 0;
    return (this.#plan.header.budgetMs ?? Infinity) - (performance.now() - this.#begun);
  }

  async #runWorker(): Promise<void> {
    for (;;) {
      const queued = this.#queue.take(this.#leftMs);
      if (queued === undefined) return;
      const begun = performance.now();
      const seed = this.#plan.entries[queued.entry].seedAt(queued.run);
      this.#inProgress.add(queued);
      const facts = await this.#performRun(queued, seed).catch((error: unknown) =>
        troubleFacts(error instanceof UsageError ? 'usage' : 'harness', messageOf(error)),
      );
      this.#inProgress.delete(queued);
      // An interrupted run counts only if it has failed.
      if (this.#context.watch.signal.aborted && facts.valid === 'unknown') return;
      const ms = Math.round(performance.now() - begun);
      const line = { line: 'run', ...queued, seed, ms, ...facts } as const;
      this.#journal.add(line);
      if (line.valid === false && findLeadingFailure(this.#plan.header, line).status === 'failed')
        this.#failedRunCount++;
      this.#announce(line);
      this.#queue.end(queued, line.ms, this.#endsEntry(line));
      await this.#investigate(queued.entry);
    }
  }

  /** An entry whose simulator cannot be prepared gets the same error again in its runs, where the journal notes it. */
  async #prepareSimulators(): Promise<void> {
    for (const { about, share, testbed } of this.#plan.entries)
      if (share.count > 0 && testbed.modules.simulator !== undefined)
        await prepareSimulator(testbed, about.variant, this.#context.watch).catch(
          ignoreErrors(UsageError, HarnessError),
        );
  }

  /** Reruns the entry's new failures with fewer faults. One that cannot be rerun keeps the faults of its runs. */
  async #investigate(entryIndex: number): Promise<void> {
    const triage = this.#triages.get(entryIndex);
    const rerun: Rerun = async (scenario) => {
      const evaluator = this.#context.simulators.get(this.#plan.entries[entryIndex].testbed.modules);
      return this.#leftMs > 0 ? evaluator.evaluate(scenario).catch(() => undefined) : undefined;
    };
    while (triage !== undefined && this.#leftMs > 0) {
      const didRerun = await triage.investigate(rerun);
      if (!didRerun) return;
    }
  }

  async #performRun({ entry: entryIndex }: QueuedRun, seed: string): Promise<RunFacts> {
    const entry = this.#plan.entries[entryIndex];
    const triage = this.#triages.get(entryIndex);
    const drawn = entry.createScenario?.(seed);
    const scenario = drawn && (triage?.avoidKnownTriggers(drawn) ?? drawn);
    if (scenario === undefined || !isSimulator(entry.about.runtime))
      return this.#launchRun(entry, seed, scenario);
    const coverage = entry.extras?.counted !== undefined;
    const evaluator = this.#context.simulators.get(entry.testbed.modules, { coverage });
    const outcome = await evaluator.evaluate(scenario, entry.extras);
    triage?.add(scenario, outcome);
    const facts = simulatedFacts(entry.about, scenario, outcome);
    const { failure } = outcome;
    if (failure === undefined) return facts;
    const hasAvoidedFaults = scenario !== drawn;
    return this.#saveFailure({ entryIndex, seed, scenario, failure, hasAvoidedFaults }, facts);
  }

  async #launchRun(entry: PlannedEntry, seed: string, scenario: Scenario | undefined): Promise<RunFacts> {
    const { store, watch } = this.#context;
    const { about, known } = entry;
    const runKind = scenario && findRunKind(scenario);
    // The arguments include the time that is left, so they are made only when the run starts.
    const start = (): ReturnType<typeof launch> => {
      const words =
        scenario !== undefined && about.kind === 'regression'
          ? writeReplay(runKind?.limitTime?.(scenario, this.#leftMs) ?? scenario, about, join(store, 'gate'))
          : entry.words(seed, this.#leftMs);
      return launch(words, { store, known, signal: watch.signal });
    };
    const mustRunAlone = scenario !== undefined && runKind?.mustRunOneAtATime?.(scenario) === true;
    const launched = await (mustRunAlone ? this.#oneAtATime(start) : start());
    const facts = launchedFacts(about, launched, store);
    if (launched.run?.results.valid !== false) return facts;
    // The run has failed even if its details cannot be read. It then cannot match a known failure.
    const details = await runKind
      ?.readFailure?.(launched.run.directory)
      .catch((error: unknown) => ({ doubt: `its findings could not be read: ${messageOf(error)}` }));
    return { ...facts, ...details };
  }

  /** Writes a repro for the first failure of each kind, and for any failure that the entry's command may not repeat. */
  #saveFailure(
    { entryIndex, seed, scenario, failure, hasAvoidedFaults }: SimulatedFailure,
    facts: RunFacts,
  ): RunFacts {
    const { store } = this.#context;
    const entry = this.#plan.entries[entryIndex];
    const { about } = entry;
    // Of a run's failures, the lead is the one by which the gate judges the run.
    const lead = findLeadingFailure(this.#plan.header, { entry: entryIndex, ...facts });
    // A regression's own seed is its best example, so it counts as a first failure even after a similar run has failed.
    const isKeptSeed = seed === about.kept?.seed;
    const key = JSON.stringify([entryIndex, lead.failure, isKeptSeed]);
    const isFirst = entry.kind !== 'caught' && !this.#firstFailures.has(key);
    // The entry's command injects all faults of the seed, and stops at the first failure, even at a known one.
    const followsKnownFailure = lead.status !== 'known' && facts.failures?.length !== 1;
    const mayStopEarlier = scenario.known !== undefined && (entry.isTriaged === true || followsKnownFailure);
    const isRepeatedByCommand =
      !hasAvoidedFaults && !mayStopEarlier && formatRunCommand(about, seed) !== undefined;
    if (!isFirst && isRepeatedByCommand) return facts;
    try {
      // The repro is written now, because the shard may be killed before it writes reports.
      const run = isFirst ? createRun(store, about.targetName, seed) : undefined;
      const directory = storeRepro(store, about, { scenario, failure }, run?.directory);
      if (run !== undefined)
        this.#firstFailures.set(key, { entryIndex, entry, scenario, failure, run, lead });
      return { ...facts, directory };
    } catch (error) {
      this.#say(`could not save the failed run: ${messageOf(error)}`);
      return facts;
    }
  }

  /**
   * Whether the entry stops after this run. It stops if it cannot be run, if its variant was caught, or at a failure
   * under `failFast`. With a base it ignores `failFast`: the failure may be old, and a new one may follow.
   */
  #endsEntry(line: RunLine): boolean {
    if (line.trouble !== undefined) return true;
    if (line.valid !== false) return false;
    const { kind, failFast = false } = this.#plan.entries[line.entry];
    const { status } = findLeadingFailure(this.#plan.header, line);
    if (kind === 'caught') return status === 'caught';
    return failFast && status === 'failed' && this.#context.base === undefined;
  }

  /** Names each kind of failure when it first shows. */
  #announce(line: RunLine): void {
    const { name } = this.#plan.entries[line.entry];
    if (line.valid !== false) {
      if (line.trouble !== undefined) this.#say(`${name}: could not be run`);
      return;
    }
    for (const run of createSplitter()(line)) {
      const { failure, status } = findLeadingFailure(this.#plan.header, run);
      const words = printable(`${name}: ${status}: ${failure}`);
      if (!this.#announced.has(words)) this.#say(run.findings ? words : `${words}, seed ${line.seed}`);
      this.#announced.add(words);
    }
  }

  #say(line: string, kind?: 'routine'): void {
    const { observer } = this.#context.watch;
    observer.phase(line, kind);
    observer.watch((columns) => this.#formatLiveLine().slice(0, columns));
  }

  #formatLiveLine(): string {
    const { entries } = this.#plan;
    const done = this.#journal.lines.length;
    const left = this.#queue.left.filter((_, at) => entries[at].kind !== 'caught');
    const total = left.reduce((sum, runs) => sum + runs, done + this.#inProgress.size);
    const time = Number.isFinite(this.#leftMs) ? `, ${formatDuration(Math.max(0, this.#leftMs))} left` : '';
    const names = new Set([...this.#inProgress].map(({ entry }) => entries[entry].name));
    return `${done} of ${plural(total, 'run')}, ${this.#failedRunCount} failed${time}: ${[...names].join('; ')}`;
  }
}
