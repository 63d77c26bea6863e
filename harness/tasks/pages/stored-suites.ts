/**
 * Finds the suites in a store, and judges them with the code that gave their verdicts. A suite is the set of journals
 * that a `gate.json` names. Any other journal counts as a suite by itself, for example while it is being written.
 */
import { lstatSync, readFileSync } from 'node:fs';
import { join, posix, relative, sep } from 'node:path';
import { z } from 'zod';
import type { ListedRun, ListedSuite } from '../../../reports/suite/suite.ts';
import { attempt, tryParseJson } from '../../base/attempt.ts';
import { timeInName } from '../../store/list.ts';
import { identifySuite, joinAttempts } from '../../suite/attempts.ts';
import { type Journal, type Line, findJournals, readJournal } from '../../suite/journal.ts';
import { type Judgement, judgeJournals } from '../../suite/judge.ts';

export const GATE_FILE = 'gate.json';

const UNFINISHED =
  'The suite is still running, or it was stopped. Its finished runs count toward the verdict.';
/** The name of a run's directory has whole seconds. */
const DIRECTORY_TIME_PRECISION_MS = 1000;

const texts = z.array(z.string());
/** `gate.json` adds what no journal knows, such as a shard that tested the wrong commit. */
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
  /** The one shard that the suite consists of. Undefined if it combines all shards. */
  readonly shard: number | undefined;
  readonly verdict?: Verdict;
  readonly started: string;
}

/** A value that stays valid until the change stamp of its inputs differs. */
interface Cached<Value> {
  readonly stamp: string;
  readonly value: Value;
}

export class StoredSuites {
  readonly #store: string;
  #journalsByFile = new Map<string, Cached<Journal | undefined>>();
  #suites: Cached<readonly StoredSuite[]> | undefined;

  constructor(store: string) {
    this.#store = store;
  }

  /** The suites, the newest first, and those of the store's directories that no suite has made. */
  read(stored: readonly ListedRun[]): { suites: readonly StoredSuite[]; others: ListedRun[] } {
    const journals = this.#readJournals();
    const owners = journals.map((journal) => createOwnerTest(journal, this.#relativePath(journal)));
    const suiteRuns = stored.filter((run) => owners.some((owns) => owns(run)));
    const paths = new Set(suiteRuns.map(({ path }) => path));
    const journalStamps = [...this.#journalsByFile.values()].map(({ stamp }) => stamp);
    const gateFiles = new Set(journals.map(({ store }) => join(store, GATE_FILE)));
    const stamp = JSON.stringify([journalStamps, [...gateFiles].map(readChangeStamp), [...paths]]);
    if (this.#suites?.stamp !== stamp) {
      const present = journals.map((journal) => withoutDeleted(journal, this.#relativePath(journal), paths));
      this.#suites = { stamp, value: this.#judge(groupJournals(present)) };
    }
    return { suites: this.#suites.value, others: stored.filter(({ path }) => !paths.has(path)) };
  }

  /** A journal whose header is damaged is left out. `merge` reports such a journal in `gate.json`. */
  #readJournals(): Journal[] {
    const current = new Map<string, Cached<Journal | undefined>>();
    for (const file of findJournals(this.#store)) {
      const stamp = readChangeStamp(file);
      const cached = this.#journalsByFile.get(file);
      current.set(
        file,
        cached?.stamp === stamp ? cached : { stamp, value: attempt(() => readJournal(file)) },
      );
    }
    this.#journalsByFile = current;
    return [...current.values()].flatMap(({ value }) => value ?? []);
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
 * Tests whether the journal's suite has made a directory. The journal does not name all of them, for example if the
 * suite was stopped while it stored a rerun. So a run also counts if its seed, time and place fit the suite.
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
    if (named.has(path)) return true;
    // A rerun of the seed `7` may have a seed such as `7-1`.
    if (!seeds.has(seed) && !seeds.has(seed.replace(/(?:-\d+)+$/, ''))) return false;
    const sinceMs = Date.parse(timeInName(path)) - startMs;
    const isDuringSuite = sinceMs > -DIRECTORY_TIME_PRECISION_MS && sinceMs <= (end?.elapsedMs ?? Infinity);
    // The path of a run is <home>/<target>/<run>.
    return isDuringSuite && posix.join(path, '../..') === posix.normalize(home);
  };
}

/** The gate must not offer the report or the repro of a run that was deleted. */
function withoutDeleted(journal: Journal, home: string, presentPaths: ReadonlySet<string>): Journal {
  const lines = journal.lines.flatMap((line): Line | [] => {
    if (line.line === 'base' || line.directory === undefined) return line;
    if (presentPaths.has(posix.join(home, line.directory))) return line;
    // A `kept` line only announces a directory. Other lines have a verdict, which must still count.
    return line.line === 'kept' ? [] : { ...line, directory: undefined };
  });
  return { ...journal, lines };
}

/** Each journal counts once. A merged store may lie beside those of its shards, with copies of their journals. */
function groupJournals(journals: readonly Journal[]): SuiteFiles[] {
  const oldestFirst = journals.toSorted((left, right) =>
    left.header.started.localeCompare(right.header.started),
  );
  const withVerdict = [...Map.groupBy(oldestFirst, ({ store }) => store)]
    .flatMap(([store, inStore]) => readGateFile(store, inStore) ?? [])
    // Merged suites have no shard and come first, so that the suites of their shards are dropped as copies.
    .toSorted((left, right) => (left.shard ?? 0) - (right.shard ?? 0));
  const singleJournals = oldestFirst.map((journal) => {
    const { store, header } = journal;
    return { store, journals: [journal], shard: header.shard.index, started: header.started };
  });
  const seenIds = new Set<string>();
  const suites: SuiteFiles[] = [];
  for (const suite of [...withVerdict, ...singleJournals]) {
    const ids = suite.journals.map(({ header }) => header.id);
    const isCopy = ids.length > 0 && ids.every((id) => seenIds.has(id));
    if (!isCopy) suites.push(suite);
    for (const id of ids) seenIds.add(id);
  }
  return suites;
}

/** The suite that the store's `gate.json` describes. Undefined if that file is missing or damaged. */
function readGateFile(store: string, oldestFirst: readonly Journal[]): SuiteFiles | undefined {
  const file = join(store, GATE_FILE);
  const stats = lstatSync(file, { throwIfNoEntry: false });
  if (!stats?.isFile()) return undefined;
  const verdict = verdictShape.safeParse(attempt(() => tryParseJson(readFileSync(file, 'utf8')))).data;
  if (verdict === undefined) return undefined;
  const { journals: ids, shard } = verdict;
  const matched =
    ids === undefined
      ? inferJournals(verdict, oldestFirst)
      : { shard, journals: oldestFirst.filter(({ header }) => ids.includes(header.id)) };
  const started = matched.journals.at(-1)?.header.started ?? stats.mtime.toISOString();
  return { store, verdict, started, ...matched };
}

/** The `gate.json` of 0.5.0 and before names only seeds. Its journals are those of the latest plan with these seeds. */
function inferJournals(
  { shard, seeds, problems }: Verdict,
  oldestFirst: readonly Journal[],
): Pick<SuiteFiles, 'journals' | 'shard'> {
  const seeded = oldestFirst.filter(({ header }) => seeds.includes(header.seed));
  const latest = seeded.at(-1);
  if (latest === undefined) return { shard, journals: [] };
  const journals = seeded.filter(({ header }) => identifySuite(header) === identifySuite(latest.header));
  const { index } = latest.header.shard;
  // A merge that had found only one of several shards would list the others as problems.
  const isOneShard = problems.length === 0 && journals.every(({ header }) => header.shard.index === index);
  return isOneShard ? { shard: index, journals: [latest] } : { shard, journals };
}

function judgeSuiteFiles({ store, journals, shard, verdict }: SuiteFiles): Judgement {
  const joined = joinAttempts(journals, { shard });
  const hasFinishedShard = joined.completeAttempts.length > 0;
  const problems = verdict?.problems ?? (hasFinishedShard ? joined.problems : [UNFINISHED]);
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

/** A later run of a suite replaces an earlier one in the same store, unless the two are different shards. */
function supersedes(later: SuiteFiles, earlier: SuiteFiles): boolean {
  const isOneOfShards =
    later.shard !== undefined && later.journals.some(({ header }) => header.shard.count > 1);
  const isOtherShard = isOneOfShards && later.shard !== earlier.shard;
  const isSameSuite = nameSuite(later) === nameSuite(earlier) || earlier.journals.length === 0;
  return later.store === earlier.store && isSameSuite && !isOtherShard;
}
