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
import { commandFor, leadOf } from '../../findings/gate/findings.ts';
import { type Journal, JournalWriter, type RunLine } from '../../suite/journal.ts';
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

/** The budget is spent by then, so only this many of an entry's remaining runs are asked for their faults. */
const LEFT_RUNS_MAX = 500;

/**
 * One pool for all targets, and one for the runs that count coverage, because counting slows a process down. A pool
 * starts a process only when there is a simulated run for it.
 */
export class Simulators {
  readonly jobs: number;
  readonly #pools = new Map<boolean, Evaluator>();

  constructor(jobs: number) {
    this.jobs = jobs;
  }

  get(modules: TestbedModules, coverage = false): Evaluator {
    const pool = this.#pools.get(coverage) ?? poolEvaluator(modules, { jobs: this.jobs, warm: 0, coverage });
    this.#pools.set(coverage, pool);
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

class ShardRun {
  readonly #plan: SuitePlan;
  readonly #context: ShardContext;
  readonly #journal: JournalWriter;
  readonly #queue: RunQueue;
  readonly #begun = performance.now();
  /** The first failure for each entry and kind of failure. */
  readonly #firsts = new Map<string, FirstFailure>();
  /** By the index of the entry. */
  readonly #triages = new Map<number, Triage>();
  readonly #announced = new Set<string>();
  readonly #inTurn = oneAtATime();
  readonly #underWay = new Set<QueuedRun>();
  #failed = 0;

  constructor(plan: SuitePlan, context: ShardContext) {
    this.#plan = plan;
    this.#context = context;
    this.#journal = new JournalWriter(context.store, plan.header);
    this.#queue = new RunQueue(plan.entries, plan.header.seed);
    for (const [place, { isTriaged, testbed }] of plan.entries.entries())
      if (isTriaged === true) this.#triages.set(place, new Triage({ families: testbed.families }));
  }

  async run(): Promise<Journal> {
    const { simulators, base, watch } = this.#context;
    // Stop the runs in progress, so that the user need not wait for them.
    const stop = (): void => void simulators.close();
    watch.signal.addEventListener('abort', stop);
    try {
      const entries = plural(
        this.#plan.entries.filter(({ share }) => share.count > 0).length,
        'entry',
        'entries',
      );
      this.#say(
        `running ${entries}, ${simulators.jobs} at a time, with seed ${this.#plan.header.seed}`,
        'routine',
      );
      await this.#prepareSimulators();
      await Promise.all(Array.from({ length: simulators.jobs }, () => this.#work()));
      watch.observer.end();
      // A triage has better examples, but sets known failures aside.
      const firsts = [...this.#firsts.values()].filter(
        ({ entry, lead }) => !entry.isTriaged || lead.status === 'known',
      );
      await followUpFirstFailures(firsts, this.#journal, ({ modules }) => simulators.get(modules), watch);
      for (const [place, triage] of this.#triages) {
        const entry = this.#plan.entries[place];
        const evaluator = simulators.get(entry.testbed.modules);
        await journalFindings(triage, place, entry, this.#journal, { evaluator, watch });
      }
      if (base !== undefined)
        await tryOnBase(base, this.#plan, this.#journal, { jobs: simulators.jobs, watch });
      if (!watch.signal.aborted) this.#journal.close(this.#queue.left, this.#listLeftFaults());
      return this.#journal;
    } finally {
      watch.signal.removeEventListener('abort', stop);
      watch.observer.end();
    }
  }

  /** For each entry, the faults of the runs that did not fit into the budget. */
  #listLeftFaults(): string[][] {
    return this.#queue.left.map((left, place) => {
      const { share, seedAt, listFaults } = this.#plan.entries[place];
      const first = share.first + share.count - left;
      const seeds = Array.from({ length: Math.min(left, LEFT_RUNS_MAX) }, (_, at) => seedAt(first + at));
      // A seed whose faults cannot be planned must not cost the journal its end.
      return [...new Set(seeds.flatMap((seed) => attempt(() => listFaults?.(seed)) ?? []))];
    });
  }

  get #leftMs(): number {
    if (this.#context.watch.signal.aborted) return 0;
    return (this.#plan.header.budgetMs ?? Infinity) - (performance.now() - this.#begun);
  }

  async #work(): Promise<void> {
    for (
      let queued = this.#queue.take(this.#leftMs);
      queued !== undefined;
      queued = this.#queue.take(this.#leftMs)
    ) {
      const begun = performance.now();
      const seed = this.#plan.entries[queued.entry].seedAt(queued.run);
      this.#underWay.add(queued);
      const facts = await this.#make(queued, seed).catch((error: unknown) =>
        troubleFacts(error instanceof UsageError ? 'usage' : 'harness', messageOf(error)),
      );
      this.#underWay.delete(queued);
      // An interrupted run counts only if it has failed.
      if (this.#context.watch.signal.aborted && facts.valid === 'unknown') return;
      const line = {
        line: 'run',
        ...queued,
        seed,
        ms: Math.round(performance.now() - begun),
        ...facts,
      } as const;
      this.#journal.add(line);
      this.#announce(line);
      this.#queue.end(queued, line.ms, this.#isLast(line));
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
  async #investigate(place: number): Promise<void> {
    const triage = this.#triages.get(place);
    const rerun: Rerun = async (scenario) => {
      const evaluator = this.#context.simulators.get(this.#plan.entries[place].testbed.modules);
      return this.#leftMs > 0 ? evaluator.evaluate(scenario).catch(() => undefined) : undefined;
    };
    while (this.#leftMs > 0 && (await triage?.investigate(rerun)) === true);
  }

  async #make({ entry: place }: QueuedRun, seed: string): Promise<RunFacts> {
    const { store, simulators, watch } = this.#context;
    const entry = this.#plan.entries[place];
    const { about, known } = entry;
    const triage = this.#triages.get(place);
    const drawn = entry.createScenario?.(seed);
    const scenario = drawn && (triage?.avoidKnownTriggers(drawn) ?? drawn);
    if (scenario === undefined || !isSimulator(about.runtime)) {
      const runKind = scenario && findRunKind(scenario);
      const listWords = (): string[] =>
        scenario !== undefined && about.kind === 'regression'
          ? writeReplay(runKind?.limitTime?.(scenario, this.#leftMs) ?? scenario, about, join(store, 'gate'))
          : entry.words(seed, this.#leftMs);
      const start = (): ReturnType<typeof launch> =>
        launch(listWords(), { store, known, signal: watch.signal });
      const launched = await (scenario && runKind?.needsTurns?.(scenario) ? this.#inTurn(start) : start());
      const facts = launchedFacts(about, launched, store);
      const hasFailed = launched.run?.results.valid === false;
      if (!hasFailed) return facts;
      // The run has failed even if its details cannot be read. No known failure may then excuse it.
      const details = await runKind
        ?.readFailure?.(launched.run.directory)
        .catch((error: unknown) => ({ doubt: `its findings could not be read: ${messageOf(error)}` }));
      return { ...facts, ...details };
    }
    const evaluator = simulators.get(entry.testbed.modules, entry.extras?.counted !== undefined);
    const outcome = await evaluator.evaluate(scenario, entry.extras);
    triage?.add(scenario, outcome);
    const facts = simulatedFacts(about, scenario, outcome);
    const { failure } = outcome;
    const lead = leadOf(this.#plan.header, { entry: place, ...facts });
    // The replay of a regression is its best example, even if a neighbour has ended first.
    const key = `${place} ${lead.failure} ${String(seed === about.kept?.seed)}`;
    if (failure === undefined) return facts;
    const isFirst = entry.kind !== 'caught' && !this.#firsts.has(key);
    // The entry's command avoids no faults, and its run ends at the first failure.
    const isSteered = scenario !== drawn || (entry.isTriaged === true && scenario.known !== undefined);
    const mayEndEarlier =
      scenario.known !== undefined && lead.status !== 'known' && facts.failures?.length !== 1;
    if (!isFirst && !isSteered && !mayEndEarlier && commandFor(about, seed) !== undefined) return facts;
    try {
      // The repro is written now, because the shard may be killed before it writes reports.
      const run = isFirst ? createRun(store, about.targetName, seed) : undefined;
      const directory = storeRepro(store, about, { scenario, failure }, run?.directory);
      if (run !== undefined) this.#firsts.set(key, { place, entry, scenario, failure, run, lead });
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
  #isLast(line: RunLine): boolean {
    if (line.trouble !== undefined) return true;
    if (line.valid !== false) return false;
    const { kind, failFast = false } = this.#plan.entries[line.entry];
    const { status } = leadOf(this.#plan.header, line);
    return kind === 'caught'
      ? status === 'caught'
      : failFast && status === 'failed' && this.#context.base === undefined;
  }

  /** Names each kind of failure when it first shows. */
  #announce(line: RunLine): void {
    const { name } = this.#plan.entries[line.entry];
    if (line.valid !== false) {
      if (line.trouble !== undefined) this.#say(`${name}: could not be run`);
      return;
    }
    if (leadOf(this.#plan.header, line).status === 'failed') this.#failed++;
    for (const run of createSplitter()(line)) {
      const { failure, status } = leadOf(this.#plan.header, run);
      const words = printable(`${name}: ${status}: ${failure}`);
      if (!this.#announced.has(words)) this.#say(run.findings ? words : `${words}, seed ${line.seed}`);
      this.#announced.add(words);
    }
  }

  #say(line: string, kind?: 'routine'): void {
    const { observer } = this.#context.watch;
    observer.phase(line, kind);
    observer.watch((columns) => this.#liveLine().slice(0, columns));
  }

  #liveLine(): string {
    const { entries } = this.#plan;
    const done = this.#journal.lines.length;
    const left = this.#queue.left.filter((_, at) => entries[at].kind !== 'caught');
    const all = left.reduce((sum, runs) => sum + runs, done + this.#underWay.size);
    const time = Number.isFinite(this.#leftMs) ? `, ${formatDuration(Math.max(0, this.#leftMs))} left` : '';
    const names = new Set([...this.#underWay].map(({ entry }) => entries[entry].name));
    return `${done} of ${plural(all, 'run')}, ${this.#failed} failed${time}: ${[...names].join('; ')}`;
  }
}
