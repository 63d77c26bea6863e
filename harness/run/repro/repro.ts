/**
 * `repro.json`: a failure that another person can repeat, in one readable file with one operation or fault per line.
 * Beside that of a simulated run lies a mocha test that fails until the bug is mended.
 */
import module from 'node:module';
import { basename, dirname, join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { z } from 'zod';
import { UsageError } from '../../base/errors.ts';
import { readJson } from '../../base/files/json-file.ts';
import { defined } from '../../base/json.ts';
import { version } from '../../base/version.ts';
import { printable } from '../../base/words.ts';
import { decodeFinding, encodeRelated, type KeptFinding } from '../../history/findings/finding.ts';
import { formatName } from '../../history/findings/key.ts';
import { isPath } from '../target/load-target.ts';
import { locateReproTarget, targetFrom } from '../checkout.ts';
import { findKind } from '../kind.ts';
import type { Target } from '../target/target.ts';
import type { RunRepro } from '../../store/reporter.ts';
import type { Failure } from '../../store/results.ts';
import { relatedNamesShape } from '../../store/shapes.ts';
import { writeRunFile } from '../../base/files/run-file.ts';
import { RUN_FILES } from '../../store/directory.ts';
import { parseScenario, type Scenario } from './scenario.ts';

const REPRO_FILE = RUN_FILES.repro;
/** The command that repeats the file in the working directory. */
const REPEAT = `npx splitbrain replay ${REPRO_FILE}`;

/** Raise this when an older version could not read the file. Files of all versions must stay readable. */
const VERSION = 1;

/** A number of failures, and the number of runs in which they were counted. */
export interface Share {
  readonly times: number;
  readonly of: number;
}

export interface Repro extends Pick<RunRepro, 'shrunk'> {
  readonly scenario: Scenario;
  readonly failure: Failure;
  /** Where it is repeated. Default: the simulator for a node program, and its usual runtime for another system. */
  readonly runtime?: string | undefined;
  /** How often it failed on fresh clusters of that runtime. */
  readonly fails?: Share;
  /**
   * The event after which nearly all reruns fail: its node, nanoseconds since the start of the test, and how many
   * events of that node precede it in the same nanosecond. Older files may have `isAnswer`: the events are then the
   * node's responses as they reach their clients.
   */
  readonly certain?: {
    readonly node: string;
    readonly time: number;
    readonly tied?: number;
    readonly isAnswer?: boolean;
    /** In an application: the line that sends the deciding statement. */
    readonly line?: number;
  };
  /** Of a search. The file has their requests in `findings`, and the rest in `details`, both by name. */
  readonly findings?: readonly KeptFinding[] | undefined;
  /** In a regression: the name of its failure, and the requirements that the failing run met. */
  readonly kept?: { readonly failure: string; readonly met?: readonly string[] };
  readonly versions: { readonly splitbrain: string; readonly node: string };
}

/** A repro before it is written, which adds the versions. */
export type KeptRepro = Omit<Repro, 'versions'>;

const shape = z.looseObject({
  splitbrainRepro: z.number(),
  failure: z.object({ checker: z.string(), summary: z.string() }),
  versions: z.object({ splitbrain: z.string(), node: z.string() }),
  shrunk: z
    .object({
      operations: z.int(),
      nodes: z.int(),
      faults: z.array(z.string()),
      finished: z.boolean(),
      stoppedEarly: z.literal(true).exactOptional(),
      added: z.array(z.string()).exactOptional(),
      unchanged: z.literal(true).exactOptional(),
      recipe: z
        .object({
          workload: z.string(),
          clients: z.int(),
          rate: z.number().nullable(),
          seconds: z.number(),
          faults: z.int(),
          isInSteps: z.boolean().exactOptional(),
        })
        .exactOptional(),
    })
    .optional(),
  runtime: z.string().optional(),
  fails: z
    .object({ times: z.int().min(0), of: z.int().min(1) })
    .refine(({ times, of }) => times <= of, '"times" must not be greater than "of"')
    .optional(),
  certain: z
    .object({
      node: z.string(),
      time: z.number(),
      tied: z.int().min(0).exactOptional(),
      line: z.int().exactOptional(),
      isAnswer: z.boolean().exactOptional(),
    })
    .optional(),
  findings: z
    .record(z.string(), z.array(z.string()).max(2))
    .refine((all) => Object.keys(all).length > 0, 'expected at least one finding')
    .optional(),
  details: z
    .record(z.string(), relatedNamesShape.extend({ tables: z.array(z.string()).optional() }))
    .optional(),
  kept: z.object({ failure: z.string(), met: z.array(z.string()).exactOptional() }).optional(),
  scenario: z.unknown(),
});

/** The `runtime` in the repro of a simulated run. */
export function nameSimulator(target: Target): Repro['runtime'] {
  return findKind(target).prefersSimulator ? undefined : 'sim';
}

export function reproFor(directory: string, { scenario, ...found }: KeptRepro): Repro {
  // Relative to the file, so that both can be moved and committed with the project.
  const target = isPath(scenario.target) ? targetFrom(directory, resolve(scenario.target)) : scenario.target;
  const versions = { splitbrain: version(), node: process.versions.node };
  return { ...found, versions, scenario: { ...scenario, target } };
}

/** Writes `repro.json` into the directory, with a test if it is simulated; returns the path of the first. */
export function writeRepro(directory: string, found: KeptRepro): string {
  const home = resolve(directory);
  const repro = reproFor(home, found);
  const file = join(home, REPRO_FILE);
  writeRunFile(home, REPRO_FILE, reproText(repro));
  if ((repro.runtime ?? 'sim') !== 'sim') return file;
  const test = testNameBeside(file);
  writeRunFile(home, test, testText(repro, test));
  return file;
}

/**
 * Name of the test beside a `repro.json`. The test is an ES module. Where the nearest package.json does not say
 * `"type": "module"`, as after `npm init`, Node.js needs the extension `.mts` to know that.
 */
function testNameBeside(file: string): string {
  const manifest = module.findPackageJSON(pathToFileURL(file));
  const { type } = (manifest === undefined ? {} : readJson(manifest)) as { readonly type?: unknown };
  return type === 'module' ? 'repro.test.ts' : 'repro.test.mts';
}

/** Reads the file, with a target's path made absolute. Throws a UsageError that names the file and the field. */
export function readRepro(file: string): Repro {
  const value = readJson(file);
  const { data, error } = shape.safeParse(value);
  if (data === undefined) {
    const [issue] = error.issues;
    throw new UsageError(
      `${file}: ${issue.path.join('.')}: ${issue.message}; expected a ${REPRO_FILE} written by splitbrain ` +
        'explore or splitbrain shrink',
    );
  }
  if (data.splitbrainRepro !== VERSION) {
    throw new UsageError(
      `${file}: splitbrainRepro: this splitbrain reads format version ${VERSION}, but the file has version ` +
        `${data.splitbrainRepro}; use splitbrain ${data.versions.splitbrain}, which wrote it`,
    );
  }
  const { target, ...scenario } = parseScenario(data.scenario, `${file}: scenario`);
  const { runtime, fails, certain, details, kept, shrunk } = data;
  const findings =
    data.findings &&
    Object.entries(data.findings).map(([name, requests]) => ({
      ...decodeFinding(name, details?.[name]),
      requests,
      tables: details?.[name]?.tables,
    }));
  // A regression is committed beside its target, so another file of that name must not stand in.
  const locate =
    kept === undefined ? locateReproTarget : (path: string, home: string): string => resolve(home, path);
  return {
    scenario: { target: isPath(target) ? locate(target, dirname(file)) : target, ...scenario },
    failure: { kind: data.failure.checker, summary: data.failure.summary },
    versions: data.versions,
    ...defined({ runtime, fails, certain, findings, kept, shrunk }),
  };
}

export function repeatOn(runtime = 'sim'): string {
  return runtime === 'sim' ? REPEAT : `${REPEAT} --runtime ${runtime}`;
}

export function reproText(repro: Repro, command = repeatOn(repro.runtime)): string {
  const { scenario, failure, runtime, shrunk, fails, certain, kept, versions } = repro;
  const byName = (pick: (finding: KeptFinding) => unknown): object | undefined =>
    repro.findings &&
    Object.fromEntries(repro.findings.map((finding) => [formatName(finding.key), pick(finding)]));
  const findings = byName(({ requests }) => requests);
  const details = byName((finding) => ({ tables: finding.tables, ...encodeRelated(finding) }));
  const { operations, faults, ...rest } = scenario;
  const about = defined({
    repeat: command,
    runtime,
    shrunk,
    fails,
    certain,
    findings,
    details,
    kept,
    versions,
  });
  const lists = operations === undefined ? { faults } : { faults, operations };
  return [
    '{',
    `  "splitbrainRepro": ${VERSION},`,
    `  "failure": ${JSON.stringify({ checker: failure.kind, summary: failure.summary })},`,
    ...Object.entries(about).map(([name, value]) => `  "${name}": ${JSON.stringify(value)},`),
    '  "scenario": {',
    [...Object.entries(rest).flatMap(field), ...Object.entries(lists).map(list)].join(',\n'),
    '  }',
    '}',
    '',
  ].join('\n');
}

function field([name, value]: [string, unknown]): string[] {
  return value === undefined ? [] : [`    "${name}": ${JSON.stringify(value)}`];
}

function list([name, items]: [string, readonly unknown[]]): string {
  if (items.length === 0) return `    "${name}": []`;
  const lines = items.map((item) => `      ${JSON.stringify(item)}`);
  return `    "${name}": [\n${lines.join(',\n')}\n    ]`;
}

function testText({ scenario, failure, versions, runtime }: Repro, name: string): string {
  // Only an application names its runtime, and its runs cost far more.
  const timeout = runtime === undefined ? '60_000' : '600_000';
  const variant = scenario.variant === undefined ? '' : `, variant ${scenario.variant}`;
  const target = isPath(scenario.target) ? basename(scenario.target) : scenario.target;
  return `/**
 * Fails until this bug is fixed: ${commented(failure.summary)}
 * Found by splitbrain ${versions.splitbrain}.
 * Run it with \`npx mocha ${name}\`; \`${REPEAT}\` shows more.
 */
import { assertMended } from 'splitbrain/explore';

describe(${quoted(`${target}${variant}`)}, function () {
  this.timeout(${timeout});

  it(${quoted(`should pass the checker "${failure.kind}" in the run of ${REPRO_FILE}`)}, async () => {
    await assertMended(new URL(${quoted(`./${REPRO_FILE}`)}, import.meta.url));
  });
});
`;
}

function commented(text: string): string {
  return printable(text.replaceAll(/\s+/g, ' ')).replaceAll('*/', '* /');
}

function quoted(text: string): string {
  return `'${text.replaceAll('\\', '\\\\').replaceAll("'", "\\'").replaceAll('\n', ' ')}'`;
}
