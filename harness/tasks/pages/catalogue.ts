/**
 * Reads a store for the suite page and the server. It caches a summary of each run until the run's files change, and
 * loads one history for each distinct failure, to describe its cause. A store may come from someone else, so no link
 * out of a run is followed and no target is loaded. An unreadable run is listed with the verdict unknown.
 */
import { existsSync, lstatSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, posix, sep } from 'node:path';
import { html } from '../../../reports/html/report.ts';
import {
  createAgeRule,
  distinctFailures,
  familiesOf,
  gateFailures,
  isLater,
  planFacts,
  resultFacts,
  targetLabel,
  type AgeRule,
  type ListedRun,
  type Suite,
} from '../../../reports/suite/suite.ts';
import { matches } from '../../../reports/suite/runs.ts';
import { applyDescriptions, describeFailure } from '../../../reports/suite/telling.ts';
import { UsageError, messageOf } from '../../base/errors.ts';
import { readRepro } from '../../repro/run/repro.ts';
import { withRepro } from '../../repro/run/run-repro.ts';
import { countShrunkFaults } from '../../store/fault-count.ts';
import { RUN_FILES } from '../../store/directory.ts';
import { readDirectoryEntries, listStore, timeInName } from '../../store/list.ts';
import { isRunning, loadOutline, loadRun, type LoadedRun } from '../../store/load.ts';
import { withoutSecrets } from '../../store/secrets.ts';
import { readPlan } from '../../store/shapes.ts';
import { buildRunModel } from '../../store/run-model.ts';
import type { Gate, GateFinding, Telling } from '../../suite/gate.ts';
import type { Judgement } from '../../suite/judge.ts';
import { faults } from '../../../nemesis/index.ts';
import { type FindRun, type JournalRuns, listJournalRuns } from './journal-runs.ts';
import { listSearches } from './searches.ts';
import { type StoredSuite, StoredSuites } from './stored-suites.ts';

export interface CatalogueOptions {
  /** Another store. A failure is new if that store lacks it. */
  readonly baseline?: string | undefined;
  /** Whether a server renders the reports that are missing. */
  readonly served?: boolean;
}

type Facts = Pick<ListedRun, 'state' | 'sentence'> & Partial<ListedRun>;
type Progress = (line: string) => void;
type ReadSuite = StoredSuite & JournalRuns & { readonly findRun: FindRun };

export class Catalogue {
  /** The store's path with links resolved. */
  readonly store: string;
  readonly #served: boolean;
  readonly #baseline: Catalogue | undefined;
  readonly #runsByPath = new Map<string, { readonly version: string; readonly run: ListedRun }>();
  /** For each run, by the names of its failures. A changed run is a new object, so its descriptions expire with it. */
  readonly #descriptions = new WeakMap<ListedRun, Map<string, Promise<Partial<Telling>[]>>>();
  readonly #suites: StoredSuites;

  /** Throws a UsageError if the store or the baseline is no directory. */
  constructor(store: string, { baseline, served = false }: CatalogueOptions = {}) {
    if (!existsSync(store) || !statSync(store).isDirectory()) {
      throw new UsageError(
        `there is no results directory at ${store}; run a test first, or pass the directory given to --out`,
      );
    }
    this.store = realpathSync(store);
    this.#served = served;
    this.#suites = new StoredSuites(this.store);
    this.#baseline = baseline === undefined ? undefined : new Catalogue(baseline);
  }

  /** The whole store: its suites as their gates have judged them, and the runs that belong to none. */
  async suite(progress?: Progress): Promise<Suite> {
    const { runs, suites } = this.#readStore(progress);
    const findAge = createAgeRule(runs, this.#baseline && this.#baseline.#readStore(progress).runs);
    const failures = [];
    for (const suite of suites) failures.push(...(await this.#listFailures(suite, findAge, progress)));
    // Loose runs belong to no suite. Their failures count as earlier unless they have recurred since the last suite.
    const looseRuns = runs.filter(({ suite }) => suite === undefined);
    const runsAfterSuites = looseRuns.filter((run) => isLater(run, suites));
    const distinct = distinctFailures(looseRuns, findAge);
    for (const [index, failure] of distinct.entries()) {
      progress?.(`explaining failure ${index + 1} of ${distinct.length}`);
      const { example, name } = failure;
      const [description] = await this.#describeFailures(example, [name]);
      const isEarlier = !runsAfterSuites.some((run) =>
        matches(run, { target: example.target, failure: name }),
      );
      failures.push({ ...failure, sentence: example.sentence, ...description, isEarlier });
    }
    const current = suites.filter(({ isEarlier }) => !isEarlier);
    // The page shows a gate's verdict only if one suite accounts for the store's present state.
    const gate = current.length === 1 && runsAfterSuites.length === 0 ? current[0].gate : undefined;
    return { runs, failures, families: listFamilies(runs), gate, suites, searches: listSearches(this.store) };
  }

  async findSuite(id: string): Promise<Suite | undefined> {
    const suite = this.#readStore().suites.find((candidate) => candidate.id === id);
    if (suite === undefined) return undefined;
    const { runs, gate } = suite;
    const failures = await this.#listFailures({ ...suite, isEarlier: false });
    return { runs, failures, families: listFamilies(runs), gate };
  }

  /**
   * Adds descriptions from the stored runs to the gate's findings. The verdict stays the same.
   *
   * @param findRun finds a directory that a journal names
   */
  async describeGateFindings(
    gate: Gate,
    progress?: Progress,
    findRun: FindRun = (path) => this.#readRun(path),
  ): Promise<Gate> {
    const described = new Map<GateFinding, Partial<Telling>>();
    for (const [directory, findings] of Map.groupBy(gate.findings, (finding) => finding.directory)) {
      const run = directory === undefined ? undefined : findRun(directory);
      if (run === undefined) continue;
      progress?.(`explaining failure ${described.size + 1} of ${gate.findings.length}`);
      const names = findings.map(({ failure }) => failure);
      const descriptions = await this.#describeFailures(run, names);
      for (const [index, finding] of findings.entries()) described.set(finding, descriptions[index]);
    }
    return { ...gate, findings: applyDescriptions(gate.findings, described) };
  }

  /**
   * Lists only the runs that the gate judged. The store may also have older ones.
   *
   * @param judgement with the gate from `describeGateFindings`
   */
  readGateSuite(judgement: Judgement, progress?: Progress): Suite {
    const { gate } = judgement;
    const { runs, examples } = listJournalRuns(judgement, (path) => {
      progress?.(`reading ${path}`);
      return this.#readRun(path);
    });
    return { runs, failures: gateFailures(gate, examples), families: listFamilies(runs), gate };
  }

  /** Looks the path up in the store's listing, so it is safe to pass a path from a request. */
  find(path: string): ListedRun | undefined {
    return listStore(this.store).includes(path) ? this.#readRun(path) : undefined;
  }

  /** The whole run. Throws a UsageError if it is damaged, or if a part of it lies outside its directory. */
  async load({ path }: ListedRun): Promise<LoadedRun> {
    const directory = join(this.store, path);
    requireRunInside(directory);
    return withRepro(await loadRun(directory));
  }

  #readStore(progress?: Progress): { runs: ListedRun[]; suites: ReadSuite[] } {
    const paths = new Set(listStore(this.store));
    for (const path of this.#runsByPath.keys()) if (!paths.has(path)) this.#runsByPath.delete(path);
    const stored = [...paths].map((path, index) => {
      progress?.(`reading run ${index + 1} of ${paths.size}`);
      return this.#readRun(path);
    });
    const { suites: found, others: looseRuns } = this.#suites.read(stored);
    const suites = found.map((suite) => {
      const findRun: FindRun = (directory) => {
        const path = posix.join(suite.home, directory);
        return paths.has(path) ? this.#readRun(path) : undefined;
      };
      return { ...suite, ...listJournalRuns(suite, findRun), findRun };
    });
    return { runs: [...looseRuns, ...suites.flatMap(({ runs }) => runs)].sort(newestFirst), suites };
  }

  /** A superseded suite keeps the descriptions in its journals, which saves loading the histories of its runs. */
  async #listFailures(suite: ReadSuite, findAge?: AgeRule, progress?: Progress): Promise<Suite['failures']> {
    const { gate, isEarlier, findRun, examples } = suite;
    const described = isEarlier ? gate : await this.describeGateFindings(gate, progress, findRun);
    return gateFailures(described, examples, findAge).map((failure) => ({ ...failure, isEarlier }));
  }

  #readRun(path: string): ListedRun {
    const directory = join(this.store, path);
    const defaults = { path, target: basename(dirname(directory)), started: timeInName(path), families: [] };
    try {
      const version = readChangeStamp(directory);
      const cached = this.#runsByPath.get(path);
      // Always read a running run again: if its harness is killed, no file changes to show that.
      if (cached?.version === version && cached.run.state !== 'running') return cached.run;
      const run = { ...defaults, ...readFacts(directory, this.#served) };
      this.#runsByPath.set(path, { version, run });
      return run;
    } catch (error) {
      const why = messageOf(error).replaceAll(directory + sep, '');
      return { ...defaults, state: 'unknown', sentence: `The run cannot be read: ${why}` };
    }
  }

  #describeFailures(run: ListedRun, failures: readonly string[]): Promise<Partial<Telling>[]> {
    const cache = this.#descriptions.getOrInsert(run, new Map());
    return cache.getOrInsertComputed(JSON.stringify(failures), () => this.#loadAndDescribe(run, failures));
  }

  async #loadAndDescribe(run: ListedRun, failures: readonly string[]): Promise<Partial<Telling>[]> {
    const explainAll = (why: string): Partial<Telling>[] => failures.map(() => ({ cause: [why] }));
    if (run.report === RUN_FILES.repro)
      return explainAll(
        'Only the repro.json of this run is stored. Run "splitbrain replay" on it to get a report.',
      );
    try {
      const record = withoutSecrets(await this.load(run));
      return failures.map((failure) => describeFailure(record, failure));
    } catch (error) {
      return explainAll(`The cause of the failure cannot be read: ${messageOf(error)}`);
    }
  }
}

function listFamilies(runs: readonly ListedRun[]): string[] {
  const builtInFamilies = faults.map(({ name }) => name);
  return familiesOf(runs, builtInFamilies);
}

function newestFirst(left: ListedRun, right: ListedRun): number {
  return right.started.localeCompare(left.started);
}

/** A version stamp that changes when a file of the run is added or removed, or when its facts are written. */
function readChangeStamp(directory: string): string {
  return ['.', RUN_FILES.plan, RUN_FILES.results, RUN_FILES.repro]
    .map((name) => lstatSync(join(directory, name), { throwIfNoEntry: false }))
    .map((stats) => stats && `${stats.ctimeMs} ${stats.size}`)
    .join();
}

function readFacts(directory: string, served: boolean): Facts {
  const entries = readDirectoryEntries(directory);
  const names = entries.map(({ name }) => name);
  const links = entries.filter((entry) => entry.isSymbolicLink()).map(({ name }) => name);
  requireInside(directory, links);
  // A server renders a missing report on request, so every run has one.
  if (names.includes(RUN_FILES.plan)) return readRunFacts(directory, served ? [...names, html.file] : names);
  if (names.includes(RUN_FILES.repro)) return readReproFacts(directory);
  if (names.includes(RUN_FILES.history)) throw new UsageError(`${RUN_FILES.plan} is missing`);
  const report = names.find((name) => name.endsWith('.html'));
  return {
    state: 'other',
    sentence: 'Not a test run: this is the output of a command such as cap, job or up.',
    report,
  };
}

function readRunFacts(directory: string, names: readonly string[]): Facts {
  // Test this before loading. Otherwise a run that ends during the load would look as if it was killed.
  const running = isRunning(directory);
  const outline = withRepro(loadOutline(directory));
  const { plan, results, repro } = outline;
  if (running) return { ...planFacts(plan), state: 'running', sentence: 'The test is running.' };
  const facts = {
    ...planFacts(plan),
    report: names.find((name) => name === html.file),
    repro: repro && { shrunk: repro.shrunk, stored: names.includes(RUN_FILES.repro) },
  };
  if (results !== undefined) return { ...facts, ...resultFacts(buildRunModel({ ...outline, results })) };
  const sentence = 'The run ended before its history was checked. "splitbrain report <run>" checks it.';
  return { ...facts, state: 'unknown', sentence };
}

/** The facts of a directory with only a repro, as `cap` and `clusterProperty` leave. A repro records no probes. */
function readReproFacts(directory: string): Facts {
  const { scenario, failure, shrunk } = readRepro(join(directory, RUN_FILES.repro));
  const { variant, seed } = scenario;
  return {
    target: targetLabel(basename(dirname(directory)), variant),
    variant,
    seed,
    state: 'fail',
    sentence: failure.summary,
    failures: [{ name: failure.kind }],
    shrunk:
      shrunk && !shrunk.unchanged
        ? { ...shrunk, faults: countShrunkFaults(shrunk.faults, scenario) }
        : undefined,
    report: RUN_FILES.repro,
    repro: { shrunk, stored: true },
  };
}

/** Checks each file that `loadRun` reads, also those of the shrunk run. */
function requireRunInside(directory: string): void {
  requireInside(directory, Object.values(RUN_FILES));
  const { nodes, spares = [] } = readPlan(directory);
  const logs = [...nodes, ...spares].map((node) => join('nodes', node, 'node.log'));
  requireInside(directory, logs);
  const shrunk = join(directory, RUN_FILES.shrunk);
  if (existsSync(join(shrunk, RUN_FILES.results))) requireRunInside(shrunk);
}

function requireInside(directory: string, names: readonly string[]): void {
  for (const name of names) {
    const path = join(directory, name);
    if (existsSync(path) && !realpathSync(path).startsWith(directory + sep)) {
      throw new UsageError(
        `${name} links to a file outside the run's directory; replace the link with a copy`,
      );
    }
  }
}
