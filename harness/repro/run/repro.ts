/**
 * Reads and writes `repro.json`, which holds a scenario and what is known about its failure. Users commit the files as
 * regressions, so the text is laid out for reading and diffing, with one operation or fault per line.
 */
import { basename, dirname, join, resolve } from 'node:path';
import { z } from 'zod';
import { withVariables } from '../../base/environment.ts';
import { UsageError } from '../../base/errors.ts';
import { readJson } from '../../base/files/json-file.ts';
import { defined } from '../../base/json.ts';
import { fromHere, quoted } from '../../base/shell.ts';
import { version } from '../../base/version.ts';
import { decodeFinding, type KeptFinding } from '../../findings/finding.ts';
import { formatName } from '../../findings/key.ts';
import { isPath } from '../../run/target/reference.ts';
import { locateReproTarget, relativeTargetPath } from '../../run/checkout.ts';
import type { RunRepro } from '../../store/reporter.ts';
import { ENGINE, migrateRepro } from '../../store/migrations.ts';
import type { Failure } from '../../store/results.ts';
import { versionsShape, setupShape } from '../../store/shapes.ts';
import { writeRunFile } from '../../base/files/run-file.ts';
import { hideInJson } from '../../base/secrets/hide.ts';
import { noteOperation } from '../../base/secrets/operations.ts';
import { RUN_FILES, makeDirectory } from '../../store/directory.ts';
import { writeMochaFile } from './mocha-file.ts';
import { parseScenario, type Scenario } from './scenario.ts';
import { isSimulator } from '../../base/simulators.ts';

/** Raise this when an older release could not read the file. */
const FORMAT_VERSION = 1;

/** How often a repro has failed: in `times` out of `of` runs. */
export type MeasuredFailureRate = NonNullable<Repro['fails']>;

/** The content of a `repro.json`. `fileShape` explains the fields that are stored as they are. */
export interface Repro
  extends
    Pick<RunRepro, 'shrunk'>,
    Readonly<Pick<FileContent, 'runtime' | 'fails' | 'certain' | 'kept' | 'versions' | 'setup'>> {
  readonly scenario: Scenario;
  readonly failure: Failure;
  /**
   * The distinct failures that a search for races has found. The file stores the requests of each under `findings`, and
   * its other fields under `details`, both keyed by the finding's name.
   */
  readonly findings?: readonly KeptFinding[] | undefined;
}

/** A repro as a caller provides it. It has `versions` if its failure was not seen anew, as in a copy of a repro. */
export type ReproDraft = Omit<Repro, 'versions'> & Partial<Pick<Repro, 'versions'>>;

const REQUESTS_PER_FINDING_MAX = 2;

/** The schema of the file. `parseScenario` validates the scenario. */
const fileShape = z.looseObject({
  splitbrainRepro: z.number(),
  failure: z.object({ checker: z.string(), summary: z.string() }),
  /** The versions under which the scenario has failed. */
  versions: versionsShape,
  /** What else the failing run depended on, such as the image, the kernel and QEMU of a guest. */
  setup: setupShape.readonly().optional(),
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
  /** The runtime on which it has failed. Default: the simulator for a node program, or else the system's usual one. */
  runtime: z.string().optional(),
  /** How often the scenario has failed on fresh clusters of that runtime. Absent if that was not measured. */
  fails: z
    .object({ times: z.int().min(0), of: z.int().min(1) })
    .refine(({ times, of }) => times <= of, '"times" must not be greater than "of"')
    .optional(),
  /** The event after which the failure is certain: nearly all reruns from there fail. The debugger stops at it. */
  certain: z
    .object({
      node: z.string(),
      /** Nanoseconds since the start of the test. */
      time: z.number(),
      /** How many events of the node precede this event in the same nanosecond. */
      tied: z.int().min(0).exactOptional(),
      /** In an application: the line of code that sends the deciding statement. */
      line: z.int().exactOptional(),
    })
    .optional(),
  findings: z
    .record(z.string(), z.array(z.string()).max(REQUESTS_PER_FINDING_MAX))
    .refine((findings) => Object.keys(findings).length > 0, 'expected at least one finding')
    .optional(),
  details: z
    .record(z.string(), z.object({ cause: z.string().optional(), tables: z.array(z.string()) }))
    .optional(),
  /**
   * Present if `splitbrain keep` has made the repro a regression. It has the name of the failure, and the requirements
   * (checks/requirements.ts) that the failing run met.
   */
  kept: z.object({ failure: z.string(), met: z.array(z.string()).readonly().exactOptional() }).optional(),
  scenario: z.unknown(),
});

/** Completes a repro for a file in `directory`: adds the versions, and makes the target's path relative. */
export function prepareRepro(directory: string, { scenario, ...otherFields }: ReproDraft): Repro {
  // With a path relative to the file, both the file and the target can be moved and committed with the project.
  const target = isPath(scenario.target)
    ? relativeTargetPath(directory, resolve(scenario.target))
    : scenario.target;
  const versions = { splitbrain: version(), node: process.versions.node, engine: ENGINE };
  return { versions, ...otherFields, scenario: { ...scenario, target } };
}

/** Writes `repro.json` into the directory, and returns its path. A simulated repro also gets a mocha test. */
export function writeRepro(directory: string, draft: ReproDraft): string {
  const absoluteDirectory = resolve(directory);
  const repro = prepareRepro(absoluteDirectory, draft);
  writeRunFile(absoluteDirectory, RUN_FILES.repro, formatRepro(repro));
  if (isSimulator(repro.runtime)) writeMochaFile(absoluteDirectory, repro);
  return join(absoluteDirectory, RUN_FILES.repro);
}

export function writeReproAs(file: string, draft: ReproDraft): void {
  const directory = dirname(file);
  makeDirectory(directory);
  writeRunFile(directory, basename(file), formatRepro(prepareRepro(directory, draft), file));
}

type FileContent = z.infer<typeof fileShape>;

/** Validates the file apart from its scenario. Throws a UsageError if it is malformed or has another format version. */
function readFileContent(file: string): FileContent {
  const { data, error } = fileShape.safeParse(migrateRepro(readJson(file)));
  if (data === undefined) {
    const [issue] = error.issues;
    throw new UsageError(
      `${file}: ${issue.path.join('.')}: ${issue.message}; expected a ${RUN_FILES.repro} written by splitbrain ` +
        'explore or splitbrain shrink',
    );
  }
  if (data.splitbrainRepro !== FORMAT_VERSION) {
    throw new UsageError(
      `${file}: splitbrainRepro: this splitbrain reads format version ${FORMAT_VERSION}, but the file has version ` +
        `${data.splitbrainRepro}; use splitbrain ${data.versions.splitbrain}, which wrote it`,
    );
  }
  return data;
}

function decodeFindings({ findings, details }: FileContent): KeptFinding[] | undefined {
  if (findings === undefined) return undefined;
  return Object.entries(findings).map(([name, requests]) => ({
    ...decodeFinding(name, details?.[name]?.cause),
    requests,
    tables: details?.[name]?.tables ?? [],
  }));
}

/** Reads the file, and makes the target's path absolute. Throws a UsageError that names the file and the field. */
export function readRepro(file: string): Repro {
  const data = readFileContent(file);
  const { target, ...scenario } = parseScenario(data.scenario, `${file}: scenario`);
  const { runtime, fails, certain, kept, shrunk, versions, setup } = data;
  const findings = decodeFindings(data);
  // A regression is committed beside its target, so a file of the same name elsewhere must not take the target's place.
  const locateTargetFile = (): string =>
    kept === undefined ? locateReproTarget(target, dirname(file)) : resolve(dirname(file), target);
  return {
    scenario: { target: isPath(target) ? locateTargetFile() : target, ...scenario },
    failure: { kind: data.failure.checker, summary: data.failure.summary },
    versions,
    ...defined({ runtime, fails, certain, findings, kept, shrunk, setup }),
  };
}

export function formatCommand(
  name: 'replay' | 'shrink',
  path: string,
  { scenario, runtime = 'sim' }: Pick<Repro, 'scenario' | 'runtime'>,
): string {
  const flag = runtime === 'sim' ? '' : ` --runtime ${runtime}`;
  return withVariables(scenario, `npx splitbrain ${name} ${quoted(fromHere(path))}${flag}`);
}

/** The text of a `repro.json`. `path` goes into the field `repeat`, which tells a reader how to run the file. */
export function formatRepro(repro: Repro, path: string = RUN_FILES.repro): string {
  const { scenario, failure, runtime, shrunk, fails, certain, kept, versions, setup } = repro;
  // Learns the secrets in the operations, which `hideInJson` hides below. `isSimulated` is left out, because the repro
  // of a real run may lack `runtime` too, and its tokens must not be taken for simulated ones.
  for (const operation of scenario.operations ?? []) noteOperation(operation, { isListed: true });
  const mapFindingsByName = (pick: (finding: KeptFinding) => unknown): object | undefined =>
    repro.findings &&
    Object.fromEntries(repro.findings.map((finding) => [formatName(finding.key), pick(finding)]));
  const findings = mapFindingsByName(({ requests }) => requests);
  const details = mapFindingsByName(({ tables, cause }) => ({ tables, cause: cause && formatName(cause) }));
  const repeat = formatCommand('replay', path, repro);
  const aboutFailure = { runtime, shrunk, fails, certain, findings, details, kept };
  const metadata = defined({ repeat, ...aboutFailure, versions, setup });
  const lines = [
    '{',
    `  "splitbrainRepro": ${FORMAT_VERSION},`,
    `  "failure": ${JSON.stringify({ checker: failure.kind, summary: failure.summary })},`,
    ...Object.entries(metadata).map(([name, value]) => `  "${name}": ${JSON.stringify(value)},`),
    '  "scenario": {',
    formatScenarioFields(scenario).join(',\n'),
    '  }',
    '}',
    '',
  ];
  return hideInJson(lines.join('\n'));
}

function formatScenarioFields({ operations, faults, ...shortFields }: Scenario): string[] {
  return [
    ...Object.entries(defined(shortFields)).map(([name, value]) => `    "${name}": ${JSON.stringify(value)}`),
    formatListField('faults', faults),
    ...(operations === undefined ? [] : [formatListField('operations', operations)]),
  ];
}

function formatListField(name: string, items: readonly unknown[]): string {
  if (items.length === 0) return `    "${name}": []`;
  const lines = items.map((item) => `      ${JSON.stringify(item)}`);
  return `    "${name}": [\n${lines.join(',\n')}\n    ]`;
}
