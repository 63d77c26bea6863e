/**
 * Reads a store for the suite page and the server. It keeps a few facts of each run, and reads them again only after
 * the run's files changed. It loads one history for each distinct failure, to find the cause.
 *
 * A store may come from elsewhere. So a directory that cannot be read is a run without a verdict, no link in a run is
 * followed, and no target is loaded.
 */
import { existsSync, lstatSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, sep } from 'node:path';
import { html } from '../../../reports/html/report.ts';
import {
  distinctFailures,
  familiesOf,
  gateFailures,
  planFacts,
  resultFacts,
  targetLabel,
  type ListedRun,
  type Suite,
} from '../../../reports/suite/suite.ts';
import { retellFindings, tellFailure } from '../../../reports/suite/telling.ts';
import { getOrInsert } from '../../base/collections.ts';
import { UsageError, messageOf } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { readRepro } from '../../run/repro/repro.ts';
import { withRepro } from '../../run/repro/run-repro.ts';
import { RUN_FILES } from '../../store/directory.ts';
import { entriesOf, listStore, timeInName } from '../../store/list.ts';
import { isRunning, loadOutline, loadRun, type LoadedRun } from '../../store/load.ts';
import { withoutSecrets } from '../../store/secrets.ts';
import { readPlan } from '../../store/shapes.ts';
import type { Joined } from '../../suite/attempts.ts';
import type { Gate, GateFinding, Telling } from '../../suite/gate.ts';
import { findJournals, readJournal } from '../../suite/journal.ts';
import { faults } from '../../../nemesis/index.ts';
import { placeRuns, unstoredRows } from './unstored.ts';
import { attempt } from '../../base/attempt.ts';

export interface CatalogueOptions {
  /** Another store. A failure is new if that store lacks it. */
  readonly baseline?: string | undefined;
  /** Whether a server renders the reports that are missing. */
  readonly served?: boolean;
}

type Facts = Pick<ListedRun, 'state' | 'sentence'> & Partial<ListedRun>;

export class Catalogue {
  /** The store's path with links resolved. */
  readonly store: string;
  readonly #served: boolean;
  readonly #baseline: Catalogue | undefined;
  readonly #cache = new Map<string, { readonly version: string; readonly run: ListedRun }>();
  readonly #tellings = new WeakMap<ListedRun, Promise<Partial<Telling>[]>>();
  #unstored: { readonly version: string; readonly rows: readonly ListedRun[] } | undefined;

  /** Throws a UsageError if the store or the baseline is no directory. */
  constructor(store: string, { baseline, served = false }: CatalogueOptions = {}) {
    if (!existsSync(store) || !statSync(store).isDirectory()) {
      throw new UsageError(
        `there is no results directory at ${store}; run a test first, or pass the directory given to --out`,
      );
    }
    this.store = realpathSync(store);
    this.#served = served;
    this.#baseline = baseline === undefined ? undefined : new Catalogue(baseline);
  }

  async suite(progress?: (line: string) => void): Promise<Suite> {
    const runs = this.#runs(progress);
    const distinct = distinctFailures(runs, this.#baseline && this.#baseline.#runs(progress));
    const failures = [];
    for (const failure of distinct) {
      progress?.(`explaining failure ${failures.length + 1} of ${distinct.length}`);
      const { example, name } = failure;
      const [telling] = await getOrInsert(this.#tellings, example, () => this.#tell(example, [name]));
      failures.push({ ...failure, sentence: example.sentence, ...telling });
    }
    return { runs, failures, families: listFamilies(runs) };
  }

  /** Gives the gate's findings the words of their stored runs. That changes no verdict. */
  async tellGate(gate: Gate, progress?: (line: string) => void): Promise<Gate> {
    const told = new Map<GateFinding, Partial<Telling>>();
    for (const [directory, own] of Map.groupBy(gate.findings, (finding) => finding.directory)) {
      if (directory === undefined) continue;
      progress?.(`explaining failure ${told.size + 1} of ${gate.findings.length}`);
      const tellings = await this.#tell(
        this.#run(directory),
        own.map(({ failure }) => failure),
      );
      for (const [place, finding] of own.entries()) told.set(finding, tellings[place]);
    }
    return { ...gate, findings: retellFindings(gate.findings, told) };
  }

  /**
   * Lists only the runs that the gate judged. The store may also have older ones.
   *
   * @param gate from `tellGate`
   */
  readGateSuite(gate: Gate, { runs: all, own }: Joined, progress?: (line: string) => void): Suite {
    const placed = placeRuns(all, own);
    const stored = placed.flatMap(({ directory, failure, run }, place) => {
      progress?.(`reading run ${place + 1} of ${placed.length}`);
      if (directory === undefined) return [];
      const told = gate.findings.find(
        (finding) => finding.directory === directory && (finding.name ?? finding.failure) === failure,
      );
      const sentence = told?.sentence ?? (run.findings && run.sentence);
      return { ...this.#run(directory), failure, ...defined({ sentence }) };
    });
    const runs = [...stored, ...unstoredRows(placed)].sort(newestFirst);
    return { runs, failures: gateFailures(gate, runs), families: listFamilies(runs), gate };
  }

  /** Looks the path up in the store's listing, so it is safe to pass a path from a request. */
  find(path: string): ListedRun | undefined {
    return listStore(this.store).includes(path) ? this.#run(path) : undefined;
  }

  /** The whole run. Throws a UsageError if it is damaged, or if a part of it lies outside its directory. */
  async load({ path }: ListedRun): Promise<LoadedRun> {
    const directory = join(this.store, path);
    requireRunInside(directory);
    return withRepro(await loadRun(directory));
  }

  #runs(progress?: (line: string) => void): ListedRun[] {
    const paths = new Set(listStore(this.store));
    for (const path of this.#cache.keys()) if (!paths.has(path)) this.#cache.delete(path);
    const runs = [...paths].map((path, place) => {
      progress?.(`reading run ${place + 1} of ${paths.size}`);
      return this.#run(path);
    });
    return [...runs, ...this.#unstoredRows()].sort(newestFirst);
  }

  #unstoredRows(): readonly ListedRun[] {
    const files = findJournals(this.store);
    const version = files
      .map((file) => `${file} ${String(statSync(file, { throwIfNoEntry: false })?.size)}`)
      .join();
    if (this.#unstored?.version !== version) {
      // Count each journal once. A merged store may lie beside its shards' stores, and has copies of their journals.
      // The page of a store gives no verdict on shards, so it can do without a damaged journal.
      const readable = files.flatMap((file) => attempt(() => readJournal(file)) ?? []);
      const journals = [...new Map(readable.map((journal) => [journal.header.id, journal])).values()];
      const runs = journals.flatMap(({ header, lines }) =>
        lines.flatMap((run) => (run.line === 'run' ? { header, run } : [])),
      );
      this.#unstored = { version, rows: unstoredRows(placeRuns(runs, journals)) };
    }
    return this.#unstored.rows;
  }

  #run(path: string): ListedRun {
    const directory = join(this.store, path);
    const blank = { path, target: basename(dirname(directory)), started: timeInName(path), families: [] };
    try {
      const version = readVersion(directory);
      const known = this.#cache.get(path);
      // Always read a running run again: if its harness is killed, no file changes to show that.
      if (known?.version === version && known.run.state !== 'running') return known.run;
      const run = { ...blank, ...readFacts(directory, this.#served) };
      this.#cache.set(path, { version, run });
      return run;
    } catch (error) {
      const why = messageOf(error).replaceAll(directory + sep, '');
      return { ...blank, state: 'unknown', sentence: `The run cannot be read: ${why}` };
    }
  }

  /** Tells each of these failures of one run. */
  async #tell(run: ListedRun, failures: readonly string[]): Promise<Partial<Telling>[]> {
    const sayOfAll = (why: string): Partial<Telling>[] => failures.map(() => ({ cause: [why] }));
    if (run.path === '') return failures.map(() => ({}));
    if (run.report === RUN_FILES.repro)
      return sayOfAll(
        'Only the repro.json of this run is stored. Run "splitbrain replay" on it to get a report.',
      );
    try {
      const record = withoutSecrets(await this.load(run));
      return failures.map((failure) => tellFailure(record, failure));
    } catch (error) {
      return sayOfAll(`The cause of the failure cannot be read: ${messageOf(error)}`);
    }
  }
}

function listFamilies(runs: readonly ListedRun[]): string[] {
  return familiesOf(
    runs,
    faults.map(({ name }) => name),
  );
}

function newestFirst(left: ListedRun, right: ListedRun): number {
  return right.started.localeCompare(left.started);
}

/** A version stamp that changes when a file of the run is added or removed, or when its facts are written. */
function readVersion(directory: string): string {
  return ['.', RUN_FILES.plan, RUN_FILES.results, RUN_FILES.repro]
    .map((name) => lstatSync(join(directory, name), { throwIfNoEntry: false }))
    .map((stats) => stats && `${stats.ctimeMs} ${stats.size}`)
    .join();
}

function readFacts(directory: string, served: boolean): Facts {
  const entries = entriesOf(directory);
  const names = entries.map(({ name }) => name);
  requireInside(
    directory,
    entries.filter((entry) => entry.isSymbolicLink()).map(({ name }) => name),
  );
  if (names.includes(RUN_FILES.plan)) {
    return readRunFacts(directory, served ? [...names, html.file] : names);
  }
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
  const { plan, results, repro } = withRepro(loadOutline(directory));
  if (running) return { ...planFacts(plan), state: 'running', sentence: 'The test is running.' };
  const facts = {
    ...planFacts(plan),
    report: names.find((name) => name === html.file),
    repro: repro && { shrunk: repro.shrunk, stored: names.includes(RUN_FILES.repro) },
  };
  if (results !== undefined) return { ...facts, ...resultFacts(results) };
  const sentence = 'The run ended before its history was checked. "splitbrain report <run>" checks it.';
  return { ...facts, state: 'unknown', sentence };
}

/** The facts of a directory with only a repro, as `cap` and `clusterProperty` leave. A repro records no probes. */
function readReproFacts(directory: string): Facts {
  const {
    scenario: { variant, seed },
    failure,
    shrunk,
  } = readRepro(join(directory, RUN_FILES.repro));
  return {
    target: targetLabel(basename(dirname(directory)), variant),
    variant,
    seed,
    state: 'fail',
    sentence: failure.summary,
    failure: failure.kind,
    report: RUN_FILES.repro,
    repro: { shrunk, stored: true },
  };
}

/** Checks each file that `loadRun` reads, also those of the shrunk run. */
function requireRunInside(directory: string): void {
  requireInside(directory, Object.values(RUN_FILES));
  const { nodes, spares = [] } = readPlan(directory);
  requireInside(
    directory,
    [...nodes, ...spares].map((node) => join('nodes', node, 'node.log')),
  );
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
