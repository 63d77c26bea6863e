/**
 * The journal of a shard, `<store>/gate/shard-3-of-20-<id>.jsonl`: its plan, a line for each run as soon as the run has
 * ended, and a last line. So a shard that is killed loses no finished run, and a journal without the last line is known
 * to be cut off. Every attempt has a file of its own, so none can overwrite another.
 *
 * A verdict is computed from journals alone. Thus one machine and `splitbrain merge` judge by the same code.
 */
import { randomBytes } from 'node:crypto';
import { appendFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { z } from 'zod';
import { UsageError } from '../base/errors.ts';
import { readText } from '../base/read-text.ts';
import { explainWriteFailure, writeRunFile } from '../base/files/run-file.ts';
import { POINT_KINDS } from '../explore/coverage/tally.ts';
import { makeDirectory } from '../store/directory.ts';
import { readDirectoryEntries, isRunName } from '../store/list.ts';
import { JOURNAL_VERSION, migrateJournal } from '../store/migrations.ts';
import { version } from '../base/version.ts';
import { shownShape, environmentShape, runKindMarkShapes } from '../store/shapes.ts';
import { tryParseJson } from '../base/attempt.ts';
import { hideInJson } from '../base/secrets/hide.ts';

const DIRECTORY = 'gate';
const FILE = /^shard-.*\.jsonl$/;
/** How deep to look for journals. A download has a directory for each shard and attempt, with a store inside. */
const DEPTH_MAX = 6;

const count = z.int().min(0);
const texts = z.array(z.string());
const assertions = z.array(
  z.object({ kind: z.enum(['sometimes', 'always']), name: z.string(), at: z.string().optional() }),
);
/** A run's directory, relative to the store. Journals may come from elsewhere, so the pattern forbids `..`. */
const directory = z.string().regex(/^\w[\w.-]*\/\w[\w.-]*$/);

const pointShape = z.tuple([z.enum(POINT_KINDS), count, count, z.string()]);
const raceShape = z.object({ sentence: z.string(), pairs: z.array(texts), cause: z.string().optional() });

const entryShape = z.object({
  name: z.string(),
  kind: z.enum(['test', 'caught', 'regression']),
  target: z.string(),
  targetName: z.string(),
  variant: z.string().optional(),
  mistake: z.string().optional(),
  runtime: z.string(),
  ...runKindMarkShapes,
  /** The checker that must catch the deliberate bug, or the name of the failure. */
  caughtBy: z.string().optional(),
  claims: texts,
  /** What the runs must show together (run/checks/requirements.ts). */
  requires: texts,
  /** For a regression: the seed of its replay, and the name of its failure, or its check if the file has no name. */
  kept: z.object({ seed: z.string(), failure: z.string() }).optional(),
  /** Whether the regression predates the engine. */
  isOutdated: z.boolean().optional(),
  /** How many runs this shard makes. Absent: as many as there is time for. */
  share: count.optional(),
  minRuns: count.optional(),
  /** The command that repeats a run, without the seed at its end. For a regression, the whole command. */
  command: z.string().optional(),
  environment: environmentShape.optional(),
  assertions: assertions.optional(),
  /** The names of the `sometimes` that a pass needs. */
  required: texts.optional(),
  /** The lines, functions and branches of the node program, if the entry asks for coverage. */
  points: z.array(z.object({ file: z.string(), points: z.array(pointShape) })).optional(),
});

const headerShape = z.object({
  splitbrainGate: z.literal(JOURNAL_VERSION),
  id: z.string().regex(/^[\w-]+$/),
  started: z.iso.datetime(),
  version: z.string(),
  shard: z.object({ index: z.int().min(1), count: z.int().min(1).max(10_000) }),
  /** A digest of everything that the shards must agree on. */
  plan: z.string(),
  config: z.string().optional(),
  profile: z.string().optional(),
  checkout: z.object({ commit: z.string(), dirty: z.boolean() }).optional(),
  seed: z.string(),
  seedFrom: z.enum(['tree', 'commit', 'plan', 'fresh', 'given']),
  budgetMs: z.number().optional(),
  /** Entries of the profile that filters have left out. */
  leftOut: count,
  oldFailures: z.enum(['block', 'report']),
  known: z.array(
    z.object({
      entries: z.array(count),
      failures: texts,
      reason: z.string(),
      expires: z.string(),
      maxShare: z.number().optional(),
    }),
  ),
  warnings: texts.optional(),
  entries: z.array(entryShape),
});

const runShape = z.object({
  line: z.literal('run'),
  entry: count,
  /** The run's number, counted over all shards. */
  run: count,
  seed: z.string(),
  ms: z.number().min(0),
  valid: z.union([z.boolean(), z.literal('unknown')]),
  workload: z.string(),
  /** The families of the run's confirmed faults. */
  families: texts,
  /** The confirmed faults of a run with a verdict, as `family:kind`. */
  faultKinds: texts.optional(),
  /** The families of the run's schedule, if the run has no verdict. */
  planned: texts.optional(),
  /** The claims with a verdict, as indices into the entry's `claims`. */
  tested: z.array(count),
  /** The `sometimes` that were true, and the `always` that ran. */
  asserted: z.object({ sometimes: texts, always: texts, unreached: assertions.optional() }).optional(),
  /** One bit for each of the entry's `points`: whether the run has reached it. */
  covered: z.base64().optional(),
  leaderChanges: count.optional(),
  succeeded: z.record(z.string(), count).optional(),
  shown: shownShape.optional(),
  notes: texts.optional(),
  /** The names of the run's failures, the deciding one first. */
  failures: texts.min(1).optional(),
  /** Why the run did not pass. */
  sentence: z.string().optional(),
  /** For each failure of a search for races: its own sentence, and the pairs of requests that have shown it. */
  findings: z.record(z.string(), raceShape).optional(),
  /** Why a search for races that has failed could not have passed either. */
  doubt: z.string().optional(),
  /** `usage`: the target cannot be run as it is written. */
  trouble: z.enum(['harness', 'usage']).optional(),
  directory: directory.optional(),
});

/** The line for a failed run that was stored, with its report and the result of shrinking. */
const keptShape = z.object({
  line: z.literal('kept'),
  entry: count,
  seed: z.string(),
  directory,
  hasReport: z.boolean(),
  shrunk: z.object({ operations: count, faults: count, nodes: count }).optional(),
});

/** The line for a finding of a search that keeps going, with its example if one was stored. */
const findingShape = keptShape.partial().extend({
  line: z.literal('finding'),
  entry: count,
  name: z.string(),
  failure: z.string(),
  runs: count,
  seeds: texts.readonly(),
  needs: texts.readonly(),
  triggers: z.array(texts.readonly()).readonly().optional(),
  also: texts.readonly().optional(),
  isProved: z.boolean(),
  afterMs: z.number(),
  sentence: z.string().optional(),
  codeLine: z.string().optional(),
  smallest: z
    .object({ failures: texts.readonly(), faults: texts.readonly(), needsSettings: z.boolean().optional() })
    .optional(),
});

/** The line for runs with one kind of failure that were repeated on the base commit. */
const baseShape = z.object({
  line: z.literal('base'),
  entry: count,
  failure: z.string(),
  /** The seed of one of the runs, if they are those of a finding. Several findings can have the same failure. */
  seed: z.string().optional(),
  /** The index of a known failure whose share was measured. The runs then include passes, and `seed` is their first. */
  known: count.optional(),
  tried: count,
  /** How many of the tried runs failed in the same way on the base. */
  same: count,
  /** The kinds of failures that the base has shown. */
  seen: texts,
  /** Why the base cannot excuse the failure. */
  doubt: z.string().optional(),
});

const endShape = z.object({
  line: z.literal('end'),
  lines: count,
  elapsedMs: z.number(),
  /** For each entry, the runs for which there was no time. */
  left: z.array(count),
  /** For each entry, the faults that those runs would have injected, as `family:kind`. Absent for a search. */
  leftFaults: z.array(texts).optional(),
});

const lineShape = z.discriminatedUnion('line', [runShape, keptShape, findingShape, baseShape, endShape]);

export type Header = z.infer<typeof headerShape>;
export type JournalEntry = z.infer<typeof entryShape>;
export type EntryKind = JournalEntry['kind'];
export type RunLine = z.infer<typeof runShape>;
export type KeptLine = z.infer<typeof keptShape>;
export type FindingLine = z.infer<typeof findingShape>;
export type BaseLine = z.infer<typeof baseShape>;
export type Line = RunLine | KeptLine | FindingLine | BaseLine;

export type ShardPlan = Omit<Header, 'splitbrainGate' | 'id' | 'started' | 'version'>;

export interface Journal {
  readonly store: string;
  readonly header: Header;
  readonly lines: readonly Line[];
  /** Absent if the shard was cut off, or if a line of its journal is damaged or lost. */
  readonly end?: z.infer<typeof endShape> | undefined;
}

/** Methods throw a HarnessError if the disk is full. */
export class JournalWriter implements Journal {
  readonly store: string;
  readonly header: Header;
  readonly lines: Line[] = [];
  end: Journal['end'];
  readonly #file: string;
  readonly #begun = performance.now();

  constructor(store: string, plan: ShardPlan) {
    const started = new Date().toISOString();
    const id = `${started.replaceAll(/[-:]|\.\d+/g, '')}-${randomBytes(4).toString('hex')}`;
    this.store = store;
    this.header = { splitbrainGate: JOURNAL_VERSION, id, started, version: version(), ...plan };
    this.#file = writeJournal(this);
  }

  add(line: Line): void {
    this.#append(line);
    this.lines.push(line);
  }

  close(left: number[], leftFaults?: string[][]): void {
    const elapsedMs = Math.round(performance.now() - this.#begun);
    const end = { line: 'end', lines: this.lines.length, elapsedMs, left, leftFaults } as const;
    this.#append(end);
    this.end = end;
  }

  #append(line: object): void {
    try {
      appendFileSync(this.#file, `${hideInJson(JSON.stringify(line))}\n`);
    } catch (error) {
      throw explainWriteFailure('write', this.#file, error);
    }
  }
}

export function writeJournal({ store, header, lines, end }: Journal): string {
  const folder = join(store, DIRECTORY);
  const name = `shard-${header.shard.index}-of-${header.shard.count}-${header.id}.jsonl`;
  const allLines = end ? [header, ...lines, end] : [header, ...lines];
  makeDirectory(folder);
  writeRunFile(folder, name, allLines.map((line) => `${JSON.stringify(line)}\n`).join(''));
  return join(folder, name);
}

/** The paths of all journals in and below a directory. No link is followed. */
export function findJournals(path: string, depth = DEPTH_MAX): string[] {
  return readDirectoryEntries(path).flatMap((entry) => {
    const { name } = entry;
    if (entry.isFile()) return basename(path) === DIRECTORY && FILE.test(name) ? [join(path, name)] : [];
    const isSkipped = name.startsWith('.') || name === 'node_modules' || isRunName(name);
    return entry.isDirectory() && !isSkipped && depth > 0 ? findJournals(join(path, name), depth - 1) : [];
  });
}

/** Keeps every line that can be read. Throws a UsageError if not even the first one can. */
export function readJournal(file: string): Journal {
  const [first, ...others] = migrateJournal(
    readText(file, file, { isLenient: true })
      .split('\n')
      .filter((text) => text.trim() !== '')
      .map((text) => tryParseJson(text) ?? null),
  );
  const header = headerShape.safeParse(first).data;
  if (header === undefined) throw new UsageError(`${file}: ${whyUnreadable(first)}`);
  const readable = others.flatMap((value) => lineShape.safeParse(value).data ?? []);
  const lines = readable
    .filter((line) => line.line !== 'end')
    .filter(({ entry }) => entry < header.entries.length);
  const end = readable.find((line) => line.line === 'end');
  // The last line counts the lines before it, which shows lost ones. A damaged line is in `others`, but not in `lines`.
  const isWhole = end?.lines === lines.length && others.length === lines.length + 1;
  return { store: dirname(dirname(file)), header, lines, end: isWhole ? end : undefined };
}

function whyUnreadable(first: unknown): string {
  const newer = z
    .object({ splitbrainGate: z.number().gt(JOURNAL_VERSION), version: z.string() })
    .safeParse(first).data;
  return newer === undefined
    ? 'line 1 is not the header of a journal (the results file of a shard); run that shard again'
    : `was written by splitbrain ${newer.version}, in a newer format; use that version`;
}
