/**
 * Reads the JSON files of a run and checks their shapes. They may come from another version or another machine, and
 * reports rely on their types.
 */
import { join } from 'node:path';
import { z } from 'zod';
import { UsageError } from '../base/errors.ts';
import { readJson } from '../base/files/json-file.ts';
import type { LostBytes } from '../cluster/cluster.ts';
import type { FaultEffect } from '../cluster/fault.ts';
import type { RaceSettings } from '../history/external/races.ts';
import { startTroubleShape } from '../history/external/startup.ts';
import type { Habits } from '../history/habits.ts';
import { decidingEventShape, needShape } from './diagnosis.ts';
import type { FieldShapes } from './field-shapes.ts';
import { examinedShape, validityShape as validity, sanitizeProblem } from './problem-shape.ts';
import type { ClaimResult, Diagnosis, FaultRecord, Hold, RunResults, TestPlan } from './results.ts';
import { migrateFacts, migratePlan, migrateResults } from './migrations.ts';
import { RUN_FILES } from './directory.ts';
import type { RunFacts } from './running.ts';
import { tryParseJson, tryReadFile } from '../base/attempt.ts';
import { stepSettingsShape } from '../steps/settings.ts';

export function readPlan(directory: string): TestPlan {
  return readShaped<TestPlan>(join(directory, RUN_FILES.plan), planShape, migratePlan);
}

/** Throws like `readPlan`, but never because of a malformed problem. */
export function readResults(directory: string): RunResults {
  const results = readShaped<RunResults>(join(directory, RUN_FILES.results), resultsShape, migrateResults);
  const checks = results.checks.map((check) => ({ ...check, problems: check.problems.map(sanitizeProblem) }));
  const { diagnosis } = results;
  return {
    ...results,
    checks,
    harnessProblems: results.harnessProblems.map(sanitizeProblem),
    ...(diagnosis && { diagnosis: { ...diagnosis, problem: sanitizeProblem(diagnosis.problem) } }),
  };
}

/** All lines of `running.jsonl` together, except torn ones. */
export function readFacts(directory: string): RunFacts {
  // A run removes the file when it ends, which may be at any moment.
  const text = tryReadFile(join(directory, RUN_FILES.running));
  if (text === '') return {};
  const isFacts = (value: unknown): value is RunFacts => factsShape.safeParse(value).success;
  const values = text.split('\n').map((line): unknown => migrateFacts(tryParseJson(line)));
  const lines = values.filter(isFacts);
  const faults = Object.fromEntries(lines.flatMap((line) => Object.entries(line.faults ?? {})));
  return { ...lines.reduce((merged, line) => ({ ...merged, ...line }), {}), faults };
}

/** The entry on this line. Undefined for other output, and for a line that was torn when its writer died. */
export function parseLine<T>(line: string, isEntry: (value: unknown) => value is T): T | undefined {
  const value: unknown = tryParseJson(line);
  return value !== undefined && isEntry(value) ? value : undefined;
}

/** Reads a JSON file and checks its shape. Keeps fields that the shape does not mention. */
function readShaped<T>(
  path: string,
  shape: z.ZodType & { readonly shape: FieldShapes<T> },
  migrate: (value: unknown) => unknown,
): T {
  const value = migrate(readJson(path));
  const issue = shape.safeParse(value).error?.issues[0];
  if (issue === undefined) return value as T;
  const field = issue.path.length === 0 ? 'top level' : issue.path.join('.');
  throw new UsageError(
    `${path}: ${field}: ${issue.message}; the file was not written by this version of splitbrain`,
  );
}

/**
 * Accepts anything, also a missing field; `readShaped` does not use the default. `toScenario` checks such fields of a
 * plan later, and `sanitizeProblem` checks problems.
 */
const unchecked = z.any().default(null);

const habitsShape = z.strictObject({
  untilMs: z.number().min(0),
  contention: z.number().positive().exactOptional(),
  keyLife: z.number().positive().exactOptional(),
  mixMs: z.number().positive().exactOptional(),
  bursts: z.strictObject({ workMs: z.int().min(1), restMs: z.int().min(0) }).exactOptional(),
  crowd: z.strictObject({ node: z.string(), slowMs: z.number().min(0) }).exactOptional(),
  patienceMs: z.number().positive().exactOptional(),
  impatience: z.strictObject({ share: z.number().min(0).max(1), lateMs: z.number().min(0) }).exactOptional(),
} satisfies FieldShapes<Habits>);

const racesShape = z.strictObject({
  budgetMs: z.number().positive(),
  record: z.union([z.string().min(1), z.literal(true)]).exactOptional(),
  tests: z.string().min(1).exactOptional(),
  migrate: z.string().min(1).exactOptional(),
  database: z.string().exactOptional(),
  allow: z.array(z.string()).exactOptional(),
  only: z.array(z.array(z.string()).min(1).max(2)).min(1).exactOptional(),
  part: z
    .strictObject({ index: z.int().min(1), count: z.int().min(1) })
    .refine(({ index, count }) => index <= count, '"index" must not be greater than "count"')
    .exactOptional(),
  strict: z.boolean().exactOptional(),
  mustChange: z.array(z.string()).exactOptional(),
} satisfies FieldShapes<RaceSettings>);

export const runKindMarkShapes = { isRaces: z.boolean().optional() };

/** The names reach a shell in printed commands. */
export const environmentShape = z.record(
  z.string().regex(/^[A-Za-z_]\w*$/),
  z.union([z.string(), z.literal(true), z.null()]),
);

/** A scenario is stricter about the sizes, because it will be run. A stored plan must load whatever the limits are. */
export const runFieldShapes = {
  target: z.string(),
  variant: z.string().exactOptional(),
  param: z.string().exactOptional(),
  environment: environmentShape.exactOptional(),
  workload: z.string(),
  seed: z.string(),
  nodes: z.array(z.string()),
  spares: z.array(z.string()).exactOptional(),
  concurrency: z.int().min(1),
  rate: z.number().exactOptional(),
  timeLimitMs: z.number(),
  operationTimeoutMs: unchecked,
  finalTimeoutMs: z.number().positive().exactOptional(),
  recoveryLimitMs: z.number().min(0).exactOptional(),
  audit: z
    .object({
      limitMs: z.number().min(0),
      sample: z.int().min(0),
      removalShare: z.number().min(0).max(1),
      mayPause: z.boolean().exactOptional(),
    })
    .exactOptional(),
  stallMs: z.number().min(0).exactOptional(),
  toleratedMs: z.number().min(0).exactOptional(),
  overtimes: z.int().min(0).exactOptional(),
  steps: stepSettingsShape.exactOptional(),
  known: z.array(z.string()).exactOptional(),
  failFast: z.boolean().exactOptional(),
  keepsGoing: z.boolean().exactOptional(),
  eventLimit: z.int().min(0).exactOptional(),
  claims: z.literal('all').exactOptional(),
  testsOnlyNodes: z.boolean().exactOptional(),
  localClients: z.boolean().exactOptional(),
  options: z.record(z.string(), z.json()).exactOptional(),
  rarePaths: z.number().min(0).max(1).exactOptional(),
  habits: habitsShape.exactOptional(),
  startTrouble: startTroubleShape.exactOptional(),
  pollsOnce: z.boolean().exactOptional(),
  races: racesShape.exactOptional(),
  recordedIn: z.string().exactOptional(),
};

export const versionsShape = z.object({ splitbrain: z.string(), node: z.string(), engine: z.int() });

export const setupShape = z.record(z.string(), z.string());

const planShape = z.object({
  runId: z.string(),
  ...runFieldShapes,
  targetName: z.string(),
  mistake: z.string().optional(),
  originalEnvironment: environmentShape.optional(),
  replaysOutdated: z.boolean().optional(),
  runtime: z.string(),
  nemesis: z.string(),
  intervalMs: z.number(),
  requires: z.array(z.string()).optional(),
  scheduleFile: z.string().optional(),
  progressLimitMs: unchecked,
  checkLimitMs: z.number().positive().optional(),
  settings: unchecked,
  started: z.iso.datetime(),
  command: z.string(),
  invocation: z
    .object({ name: z.string(), failFast: z.boolean().optional(), schedule: z.boolean().optional() })
    .optional(),
  cwd: z.string().optional(),
  checkout: z.object({ commit: z.string(), dirty: z.boolean() }).optional(),
  versions: versionsShape,
  setup: setupShape.optional(),
} satisfies FieldShapes<TestPlan>);

const holdShape = z.object({
  event: z.enum(['failover', 'new-leader']),
  isReached: z.boolean(),
  waitedMs: z.number(),
  leader: z.string().optional(),
  successor: z.string().optional(),
  victims: z.array(z.string()),
  isObserved: z.boolean().optional(),
} satisfies FieldShapes<Hold>);

const lostBytesShape = z.object({
  node: z.string(),
  file: z.string(),
  offset: z.number(),
  length: z.number(),
  kept: z.number().optional(),
  zeros: z.number().optional(),
} satisfies FieldShapes<LostBytes>);

const faultShape = z.object({
  family: z.string(),
  kind: z.string(),
  aim: z.string().optional(),
  description: z.string(),
  nodes: z.array(z.string()),
  way: z.object({ means: z.enum(['native', 'emulated']), how: z.string() }).optional(),
  trigger: z.string().optional(),
  hold: holdShape.optional(),
  errors: z.array(z.string()).optional(),
  sides: z.array(z.array(z.string())).optional(),
  effect: z
    .object({
      stops: z.boolean().optional(),
      by: z.enum(['kill', 'pause', 'power loss']).optional(),
      state: z.string().optional(),
      sides: z.array(z.array(z.string())).optional(),
      links: z.array(z.string()).optional(),
      flaps: z.boolean().optional(),
    } satisfies FieldShapes<FaultEffect>)
    .optional(),
  lostBytes: z.array(lostBytesShape).optional(),
  masked: z.literal(true).optional(),
  start: z.number(),
  end: z.number().optional(),
  heldFrom: z.number().optional(),
  heldUntil: z.number().optional(),
  confirmed: z.boolean(),
  evidence: z.string(),
  healed: z.boolean(),
  healEvidence: z.string(),
} satisfies FieldShapes<FaultRecord>);

const diagnosisShape = z.object({
  runtime: z.string().optional(),
  operations: z.int().min(0),
  nodes: z.int().min(1),
  concurrency: z.int().min(1),
  checker: z.string(),
  problem: unchecked,
  history: z.array(
    z.object({
      index: z.int(),
      time: z.number(),
      process: z.int(),
      type: z.enum(['invoke', 'ok', 'fail', 'info']),
      f: z.string(),
      value: z.json(),
      node: z.string().optional(),
    }),
  ),
  faults: z.array(faultShape),
  startedMs: z.number(),
  needs: z.array(needShape).optional(),
  added: z.array(z.string()).optional(),
  certain: decidingEventShape.optional(),
} satisfies FieldShapes<Diagnosis>);

export const shownShape = z.object({
  met: z.array(z.string()).readonly(),
  obstacles: z.record(z.string(), z.string()).optional(),
});

const failedRepeatShape = z.object({
  fromNs: z.number(),
  toNs: z.number(),
  type: z.enum(['fail', 'info']),
  f: z.string(),
  node: z.string().optional(),
  error: z.string(),
});

const repeatsShape = z.object({
  nodes: z.array(z.object({ node: z.string().optional(), sent: z.number(), ok: z.number() })),
  failed: z.array(failedRepeatShape).optional(),
});

const misreportShape = z.object({
  operations: z.array(z.int()),
  reported: z.enum(['ok', 'fail', 'once']),
  isCertain: z.boolean(),
  sentence: z.string(),
  remedy: z.string(),
});

const resultsShape = z.object({
  valid: validity,
  summary: z.string(),
  claims: z.array(
    z.object({
      property: z.string(),
      checker: z.string(),
      valid: validity,
      claimed: z.enum(['yes', 'no']),
      earlyChecks: z.array(z.string()).optional(),
      under: z.array(z.string()).optional(),
      untested: z.literal(true).optional(),
      why: z.string().optional(),
    } satisfies FieldShapes<ClaimResult>),
  ),
  checks: z.array(
    z.object({
      checker: z.string(),
      valid: validity,
      summary: z.string(),
      problems: z.array(unchecked),
      examined: examinedShape.optional(),
      tookMs: z.number(),
      brokenEarly: z.array(z.string()).optional(),
    }),
  ),
  faults: z.array(faultShape),
  counts: z.record(z.string(), z.object({ ok: z.number(), fail: z.number(), info: z.number() })),
  service: z
    .object({
      successes: z.object({ before: z.number(), during: z.number(), between: z.number(), after: z.number() }),
      stalledNs: z.number(),
      prolongedNs: z.number(),
    })
    .optional(),
  startedMs: z.number().optional(),
  watched: z.array(z.string()).optional(),
  misreports: z.array(misreportShape).optional(),
  caveats: z.array(z.string()).optional(),
  leaders: z.array(z.object({ node: z.string(), time: z.number() })).optional(),
  repeats: repeatsShape.optional(),
  shown: shownShape.optional(),
  durationNs: z.number(),
  stopped: z
    .object({ checker: unchecked, operation: z.number(), time: z.number(), why: z.string() })
    .optional(),
  notes: z.array(z.string()).optional(),
  keyPrefix: z.string().optional(),
  gaps: z.array(z.enum(['history', 'logs'])).optional(),
  replays: z.object({ runs: z.int().min(0), same: z.int().min(0) }).optional(),
  canSimulate: z.literal(true).optional(),
  diagnosis: diagnosisShape.optional(),
  harnessProblems: z.array(unchecked),
} satisfies FieldShapes<RunResults>);

const factsShape = z.object({
  owner: z.string().optional(),
  startedMs: z.number().optional(),
  watched: z.array(z.string()).optional(),
  faults: z.record(z.string(), faultShape).optional(),
  violated: unchecked,
  recorded: z.literal(true).optional(),
  fatal: z.object({ kind: z.string(), summary: z.string() }).optional(),
} satisfies FieldShapes<RunFacts>);
