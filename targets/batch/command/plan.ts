/** Checks the options of `splitbrain job run` before anything starts, and prepares the job's directory and cluster. */
import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { examples } from '../../lib/batch-jobs/index.ts';
import { importUserModule, whyNotLoaded } from '../../../harness/base/loading/loader.ts';
import { parseJson } from '../../../harness/base/files/json-file.ts';
import { didYouMean, messageOf, UsageError } from '../../../harness/base/errors.ts';
import type { Json, JsonObject } from '../../../harness/base/json.ts';
import { moduleBeside } from '../../../harness/base/module-url.ts';
import { loadTarget, assertNodeProgram } from '../../../harness/run/target/load-target.ts';
import { writeRunFile } from '../../../harness/base/files/run-file.ts';
import { createRunDirectory } from '../../../harness/store/directory.ts';
import { parseHost, type OwnCluster } from '../../../harness/tasks/common/own-cluster.ts';
import {
  type ClusterOptions,
  duration,
  prepareOutDirectory,
  wholeNumber,
} from '../../../harness/plan/values.ts';
import { targets } from '../../../harness/stock/registry.ts';
import { isJobFor } from '../submission.ts';
import { requireInput } from './input.ts';

/** For each engine, the export of its node.ts that makes a node program from jobs. */
const PROGRAM_MAKERS = { mapreduce: 'mapReduceNode', dataflow: 'dataflowNode' };
const PROGRAM_FILE = 'program.mjs';

/** The options of `splitbrain job run` as typed. */
export interface JobOptions extends ClusterOptions {
  readonly engine: keyof typeof PROGRAM_MAKERS;
  readonly module?: string;
  readonly output?: string;
  readonly set?: readonly string[];
  readonly partitions?: string;
  readonly deadline?: string;
  readonly workers: string;
  readonly at?: string;
}

export interface JobPlan {
  readonly request: JsonObject & { readonly name: string };
  readonly inputs: readonly string[];
  /** Undefined for standard output. */
  readonly output: string | undefined;
  readonly directory: string;
  /** The cluster to start, or the address of a running one. */
  readonly cluster: OwnCluster | string;
}

export async function planJob(
  name: string,
  inputs: readonly string[],
  options: JobOptions,
): Promise<JobPlan> {
  const { engine, module, output, set = [], partitions, deadline, at } = options;
  const request = {
    name,
    parameters: Object.fromEntries(set.map(parseParameter)),
    ...(partitions === undefined ? {} : { partitions: wholeNumber('--partitions', partitions, 1) }),
    ...(deadline === undefined ? {} : { deadlineMs: Math.ceil(duration('--deadline', deadline)) }),
  };
  inputs.forEach(requireInput);
  if (output !== undefined) requireOutput(output);
  const newDirectory = (): string =>
    createRunDirectory(prepareOutDirectory(options.out), 'jobs', new Date(), name);
  if (at !== undefined) return { request, inputs, output, directory: newDirectory(), cluster: at };

  const host = parseHost(options);
  const target = await loadTarget(targets[engine]);
  assertNodeProgram(target, 'job');
  const nodes = 1 + wholeNumber('--workers', options.workers, (target.nodesMin ?? 2) - 1);
  await requireJob(name, module, engine);
  const directory = newDirectory();
  const nodeModule = module === undefined ? target.nodeModule : writeProgram(directory, engine, module);
  const cluster = { ...host, target: { ...target, nodeModule }, nodes, directory };
  return { request, inputs, output, directory, cluster };
}

function parseParameter(text: string): [name: string, value: Json] {
  const equals = text.indexOf('=');
  if (equals < 1) throw new UsageError(`--set: expected name=value, such as iterations=10, got "${text}"`);
  const name = text.slice(0, equals);
  const value = text.slice(equals + 1);
  return [name, parseJson(value, `--set ${name}`, () => value)];
}

function requireOutput(path: string): void {
  try {
    const found = statSync(path, { throwIfNoEntry: false });
    if (found?.isDirectory() === true) throw new Error('it is a directory; name a file');
    accessSync(found === undefined ? dirname(path) : path, constants.W_OK);
  } catch (error) {
    throw new UsageError(`--output: cannot write ${path}: ${messageOf(error)}`, { cause: error });
  }
}

async function requireJob(name: string, module: string | undefined, engine: string): Promise<void> {
  const jobs = new Map<string, unknown>(
    Object.entries(module === undefined ? examples : await loadJobs(module)),
  );
  const names = [...jobs.keys()];
  const drivers = Object.keys(PROGRAM_MAKERS).filter((driver) => isJobFor(driver, jobs.get(name)));
  if (drivers.length > 0 && !drivers.includes(engine))
    throw new UsageError(`${name} is not implemented for ${engine}; add --engine ${drivers[0]}`);
  if (names.includes(name)) return;
  const known =
    module === undefined
      ? `there are ${names.join(', ')}, or load your own job with --module`
      : `${module} exports ${names.join(', ') || 'nothing'}`;
  throw new UsageError(`there is no job "${name}"${didYouMean(name, names)}; ${known}`);
}

async function loadJobs(module: string): Promise<object> {
  if (!existsSync(module)) throw new UsageError(`--module: there is no file ${module}`);
  try {
    return await importUserModule(pathToFileURL(module).href);
  } catch (error) {
    throw new UsageError(`--module: cannot load ${module}: ${whyNotLoaded(error)}`, { cause: error });
  }
}

/** Functions cannot be sent to a node, so the user's jobs become a part of its program. Returns the program's URL. */
function writeProgram(directory: string, engine: JobOptions['engine'], module: string): string {
  const engineModule = fileURLToPath(moduleBeside(targets[engine], './node'));
  const lines = [
    `import { ${PROGRAM_MAKERS[engine]} } from ${JSON.stringify(engineModule)};`,
    `import * as jobs from ${JSON.stringify(resolve(module))};`,
    `export const node = ${PROGRAM_MAKERS[engine]}(jobs);`,
  ];
  writeRunFile(directory, PROGRAM_FILE, `${lines.join('\n')}\n`);
  return pathToFileURL(join(directory, PROGRAM_FILE)).href;
}
