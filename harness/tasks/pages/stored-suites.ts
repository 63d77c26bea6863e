/**
 * Finds the suites in a store. A suite is the journals that a `gate.json` names, or else one journal alone: that of an
 * earlier suite, of `verify`, of `explore --shard`, or of a suite that is still running. Each is judged by the code
 * that gave its verdict. `gate.json` adds what no journal knows, such as a shard that tested the wrong commit.
 */
import { lstatSync, readFileSync } from 'node:fs';
import { join, posix, relative, sep } from 'node:path';
import { z } from 'zod';
import type { ListedRun, ListedSuite } from '../../../reports/suite/suite.ts';
import { attempt, tryParseJson } from '../../base/attempt.ts';
import { timeInName } from '../../store/list.ts';
import { identityOf, joinAttempts } from '../../suite/attempts.ts';
import { type Journal, type Line, findJournals, readJournal } from '../../suite/journal.ts';
import { type Judgement, judgeJournals } from '../../suite/judge.ts';

export const GATE_FILE = 'gate.json';

const UNFINISHED =
  'The suite is still running, or it was stopped. Its finished runs count toward the verdict.';
/** The name of a run's directory has whole seconds. */
const DIRECTORY_TIME_PRECISION_MS = 1000;

const texts = z.array(z.string());
const verdictShape = z.object({
  valid: z.union([z.boolean(), z.literal('unknown')]),
  headline: z.string(),
  problems: texts,
  notes: texts,
  seeds: texts,
  journals: texts.optional(),
  shard: z.int().optional(),
});

type Verdict = z.infer<typeof verdictShape>;

export interface StoredSuite extends ListedSuite, Judgement {
  /** The suite's own results directory, relative to the store. */
  readonly home: string;
}

interface SuiteFiles {
  readonly store: string;
  /** The oldest first. Empty if `merge` has found no shard. */
  readonly journals: readonly Journal[];
  /** Undefined if all shards are judged. */
  readonly shard: number | undefined;
  readonly verdict?: Verdict;
  readonly started: string;
}

export class StoredSuites {
  readonly #store: string;
  #files = new Map<string, { readonly version: string; readonly journal: Journal | undefined }>();
  #judged: { readonly version: string; readonly suites: readonly StoredSuite[] } | undefined;

  constructor(store: string) {
    this.#store = store;
  }

  /** The suites, the newest first, and those of the store's directories that no suite has made. */
  read(stored: readonly ListedRun[]): { suites: readonly StoredSuite[]; others: ListedRun[] } {
    const journals = this.#readJournals();
    const isFromSuite = journals.map((journal) => createOwnerTest(journal, this.#relativePath(journal)));
    const { suite = [], others = [] } = Object.groupBy(stored, (run) =>
      isFromSuite.some((test) => test(run)) ? 'suite' : 'others',
    );
    const paths = new Set(suite.map(({ path }) => path));
    const verdicts = [...new Set(journals.map(({ store }) => join(store, GATE_FILE)))].map(readChangeStamp);
    // The suites are judged again only if a journal, a gate.json or the set of their directories has changed.
    const version = JSON.stringify([
      [...this.#files.values()].map((file) => file.version),
      verdicts,
      [...paths],
    ]);
    if (this.#judged?.version !== version) {
      const present = journals.map((journal) =>
        withoutDeleted(journal, (directory) => paths.has(posix.join(this.#relativePath(journal), directory))),
      );
      this.#judged = { version, suites: this.#judge(groupJournals(present)) };
    }
    return { suites: this.#judged.suites, others };
  }

  /** A journal whose header is damaged is left out. If `merge` has met it, `gate.json` says so. */
  #readJournals(): Journal[] {
    const files = findJournals(this.#store).map((file) => {
      const version = readChangeStamp(file);
      const cached = this.#files.get(file);
      return [
        file,
        cached?.version === version ? cached : { version, journal: attempt(() => readJournal(file)) },
      ] as const;
    });
    this.#files = new Map(files);
    return files.flatMap(([, { journal }]) => journal ?? []);
  }

  #relativePath({ store }: Pick<Journal, 'store'>): string {
    return relative(this.#store, store).split(sep).join('/');
  }

  #judge(found: readonly SuiteFiles[]): StoredSuite[] {
    const newestFirst = found.toSorted((left, right) => right.started.localeCompare(left.started));
    return newestFirst.map((suiteFiles, index) => {
      const home = this.#relativePath(suiteFiles);
      return {
        ...judgeSuiteFiles(suiteFiles),
        id: suiteFiles.journals.at(0)?.header.id ?? posix.join(home, GATE_FILE),
        name: `${nameSuite(suiteFiles)}${home === '' ? '' : ` in ${home}`}`,
        started: suiteFiles.started,
        home,
        isEarlier: newestFirst.slice(0, index).some((later) => supersedes(later, suiteFiles)),
      };
    });
  }
}

function readChangeStamp(file: string): string {
  const stats = lstatSync(file, { throwIfNoEntry: false });
  return `${file} ${stats?.ctimeMs} ${stats?.size}`;
}

/**
 * Tests whether the journal's suite has made a directory. The journal does not name all of them: a suite may be stopped
 * while it stores the rerun of a failure, or may join that failure with another.
 */
function createOwnerTest({ header, lines, end }: Journal, home: string): (run: ListedRun) => boolean {
  const named = new Set<string>();
  const seeds = new Set<string>();
  for (const line of lines) {
    if (line.line !== 'base' && line.directory !== undefined) named.add(posix.join(home, line.directory));
    if (line.line === 'run') seeds.add(line.seed);
  }
  const startMs = Date.parse(header.started);
  return ({ path, seed = '' }) => {
    // A rerun may have a seed such as `7-1`.
    const isRerun = seeds.has(seed) || seeds.has(seed.replace(/(?:-\d+)+$/, ''));
    if (named.has(path)) return true;
    if (!isRerun) return false;
    const sinceMs = Date.parse(timeInName(path)) - startMs;
    const isDuringSuite = sinceMs > -DIRECTORY_TIME_PRECISION_MS && sinceMs <= (end?.elapsedMs ?? Infinity);
    return isDuringSuite && posix.join(path, '../..') === posix.normalize(home);
  };
}

/** The gate must not offer the report or the repro of a run that was deleted. */
function withoutDeleted(journal: Journal, isPresent: (directory: string) => boolean): Journal {
  const lines = journal.lines.flatMap((line): Line | [] => {
    if (line.line === 'base' || line.directory === undefined || isPresent(line.directory)) return line;
    return line.line === 'kept' ? [] : { ...line, directory: undefined };
  });
  return { ...journal, lines };
}

/** Each journal counts once. A merged store may lie beside those of its shards, with copies of their journals. */
function groupJournals(journals: readonly Journal[]): SuiteFiles[] {
  const oldestFirst = journals.toSorted((left, right) =>
    left.header.started.localeCompare(right.header.started),
  );
  const judged = [...Map.groupBy(oldestFirst, ({ store }) => store)].flatMap(
    ([store, inStore]): SuiteFiles | [] => {
      const file = join(store, GATE_FILE);
      const stats = lstatSync(file, { throwIfNoEntry: false });
      const text = stats?.isFile() ? attempt(() => readFileSync(file, 'utf8')) : undefined;
      const verdict = verdictShape.safeParse(tryParseJson(text ?? '')).data;
      if (stats === undefined || verdict === undefined) return [];
      const matched = matchJournals(verdict, inStore);
      const started = matched.journals.at(-1)?.header.started ?? stats.mtime.toISOString();
      return { store, verdict, started, ...matched };
    },
  );
  // Merged suites have no shard and come first, so that their journals do not also count as suites of their own.
  const merged = judged.toSorted((left, right) => (left.shard ?? 0) - (right.shard ?? 0));
  const singleJournals = oldestFirst.map((journal) => {
    const { store, header } = journal;
    return { store, journals: [journal], shard: header.shard.index, started: header.started };
  });
  const seenIds = new Set<string>();
  const suites: SuiteFiles[] = [];
  for (const suite of [...merged, ...singleJournals]) {
    const ids = suite.journals.map(({ header }) => header.id);
    const isCopy = ids.length > 0 && ids.every((id) => seenIds.has(id));
    if (!isCopy) suites.push(suite);
    for (const id of ids) seenIds.add(id);
  }
  return suites;
}

function matchJournals(
  verdict: Verdict,
  oldestFirst: readonly Journal[],
): Pick<SuiteFiles, 'journals' | 'shard'> {
  const { journals: ids, shard, seeds, problems } = verdict;
  if (ids !== undefined)
    return { shard, journals: oldestFirst.filter(({ header }) => ids.includes(header.id)) };
  // The gate.json of 0.5.0 and before names neither its journals nor its shard.
  const seeded = oldestFirst.filter(({ header }) => seeds.includes(header.seed));
  const ofLastPlan = seeded.filter(
    ({ header }) => identityOf(header) === identityOf(seeded[seeded.length - 1].header),
  );
  const shards = new Set(ofLastPlan.map(({ header }) => header.shard.index));
  const isOneShard = shards.size === 1 && problems.length === 0;
  return isOneShard
    ? { shard: [...shards][0], journals: ofLastPlan.slice(-1) }
    : { shard, journals: ofLastPlan };
}

function judgeSuiteFiles({ store, journals, shard, verdict }: SuiteFiles): Judgement {
  const joined = joinAttempts(journals, { shard });
  const problems =
    verdict?.problems ?? (joined.completeAttempts.length === 0 ? [UNFINISHED] : joined.problems);
  const judgement = judgeJournals({ ...joined, problems }, store, { shard });
  const { valid, headline, notes } = verdict ?? judgement.gate;
  return { ...judgement, gate: { ...judgement.gate, valid, headline, notes } };
}

function nameSuite({ journals }: SuiteFiles): string {
  const { config, profile, entries } = journals.at(0)?.header ?? {};
  // `verify` and `explore` have no configuration file.
  if (config === undefined) return entries?.map(({ name }) => name).join('; ') ?? 'Suite without results';
  return `Suite ${config}${profile === undefined ? '' : `, profile ${profile}`}`;
}

function supersedes(later: SuiteFiles, earlier: SuiteFiles): boolean {
  const isOneOfShards =
    later.shard !== undefined && later.journals.some(({ header }) => header.shard.count > 1);
  const isOtherShard = isOneOfShards && later.shard !== earlier.shard;
  const isSameSuite = nameSuite(later) === nameSuite(earlier) || earlier.journals.length === 0;
  return later.store === earlier.store && isSameSuite && !isOtherShard;
}
