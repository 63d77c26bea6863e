/** Checks the request for a job, and fills in the defaults. A refusal names the field that is wrong. */
import { didYouMean } from '../../harness/base/errors.ts';
import { isJsonObject, type JsonObject } from '../../harness/base/json.ts';
import { LIMITS } from '../../harness/base/limits.ts';
import { Refusal } from '../../harness/node/program.ts';
import type { FileSystem } from '../dfs/file-system.ts';
import { MIB, SCRATCH, type JobSpec } from './protocol.ts';

const FIELDS = [
  'id',
  'name',
  'input',
  'output',
  'parameters',
  'partitions',
  'splitBytes',
  'deadlineMs',
  'fetchMs',
  'backups',
  'spillBytes',
  'groupBytes',
  'cacheBytes',
  'since',
];
const SPLIT_BYTES = { byDefault: 2 * MIB, most: 16 * MIB };
const DEADLINE_MS = { byDefault: 10_000, most: 3_600_000 };
const FETCH_MS = { byDefault: 1500, most: 600_000 };
/** These defaults suit a heap of 80 MiB, which two tasks and the cache share. */
const SPILL_BYTES = { byDefault: 12 * MIB, most: 256 * MIB };
const GROUP_BYTES = { byDefault: 40 * MIB, most: 1024 * MIB };
export const CACHE_BYTES = { byDefault: 32 * MIB, most: 1024 * MIB };
const PARTITIONS_MAX = LIMITS.partitions.most;
/** By default, a shuffle has a partition for this much of the input, and at least one for each worker. */
const PARTITION_BYTES = 4 * MIB;

export interface Capabilities {
  /** The jobs by name. If a job lists its `parameters`, any other parameter is refused. */
  readonly jobs: Readonly<Record<string, { readonly parameters?: unknown }>>;
  readonly workers: number;
  readonly files: FileSystem;
}

/** Whether an export of a module is a job with this driver, or a single MapReduce round, which needs none. */
export function isJobFor(driver: string, exported: unknown): exported is object {
  return isJsonObject(exported) && (driver in exported || 'map' in exported);
}

export function parseId({ id }: JsonObject): string {
  if (typeof id === 'string' && /^[\w-]{1,64}$/.test(id)) return id;
  throw new Refusal('id: expected 1 to 64 letters, digits, - and _');
}

/**
 * Refuses a submission that may be a late retry of a job that the master has forgotten. If an earlier copy was
 * accepted, its serial number is above `since`. So if no job above `since` is forgotten, an unknown id is new.
 */
export function requireRecent({ since = null }: JsonObject, newestForgotten: number): void {
  if (since === null) return;
  if (typeof since !== 'number' || !Number.isInteger(since) || since < 0)
    throw new Refusal('since: expected the number in the field "accepted" of the master\'s status response');
  if (since < newestForgotten)
    throw new Refusal('since: later jobs are forgotten already, and this may be one; look for its output');
}

export async function parseSubmission(
  body: JsonObject,
  { jobs, workers, files }: Capabilities,
): Promise<Omit<JobSpec, 'serial'>> {
  const unknown = Object.keys(body).find((field) => !FIELDS.includes(field));
  if (unknown !== undefined) throw new Refusal(`${unknown}: no such field${didYouMean(unknown, FIELDS)}`);
  const [name, inputPath, output] = ['name', 'input', 'output'].map((field) => parseText(body, field));
  const names = Object.keys(jobs);
  if (!names.includes(name))
    throw new Refusal(
      `name: no job '${name}'${didYouMean(name, names)}; this engine has ${names.join(', ') || 'none'}`,
    );
  const { backups = 'stragglers' } = body;
  if (backups !== 'none' && backups !== 'stragglers' && backups !== 'all')
    throw new Refusal('backups: expected none, stragglers or all');
  const parameters = parseParameters(body, jobs[name].parameters);
  if (output.endsWith('/')) throw new Refusal('output: expected a path without / at its end');
  if (overlap(output, SCRATCH))
    throw new Refusal(`output: ${SCRATCH} is reserved for temporary files; choose another folder`);
  const [input, existingOutput] = await Promise.all([files.list(inputPath), files.list(output)]);
  if (input.length === 0) throw new Refusal(`input: there is no file at ${inputPath}; put it there first`);
  if (existingOutput.length > 0)
    throw new Refusal(`output: ${output} exists; remove it, or choose another folder`);
  const bytes = input.reduce((sum, { length }) => sum + length, 0);
  const partitions = Math.min(PARTITIONS_MAX, workers * Math.ceil((bytes + 1) / (workers * PARTITION_BYTES)));
  return {
    id: parseId(body),
    name,
    input,
    output,
    parameters,
    partitions: parseCount(body, 'partitions', { byDefault: partitions, most: PARTITIONS_MAX }),
    splitBytes: parseCount(body, 'splitBytes', SPLIT_BYTES),
    deadlineMs: body.deadlineMs === null ? null : parseCount(body, 'deadlineMs', DEADLINE_MS),
    fetchMs: parseCount(body, 'fetchMs', FETCH_MS),
    backups,
    spillBytes: parseCount(body, 'spillBytes', SPILL_BYTES),
    groupBytes: parseCount(body, 'groupBytes', GROUP_BYTES),
    ...('cacheBytes' in body && { cacheBytes: parseCount(body, 'cacheBytes', CACHE_BYTES) }),
  };
}

export function overlap(a: string, b: string): boolean {
  return `${a}/`.startsWith(`${b}/`) || `${b}/`.startsWith(`${a}/`);
}

function parseParameters({ parameters = {} }: JsonObject, known: unknown): JsonObject {
  if (!isJsonObject(parameters)) throw new Refusal('parameters: expected an object');
  if (!Array.isArray(known)) return parameters;
  const unknown = Object.keys(parameters).find((name) => !known.includes(name));
  if (unknown === undefined) return parameters;
  throw new Refusal(`parameters: the job has no '${unknown}'; it has ${known.join(', ') || 'none'}`);
}

function parseText(body: JsonObject, field: string): string {
  const value = body[field];
  if (typeof value === 'string') return value;
  throw new Refusal(`${field}: expected a string`);
}

function parseCount(
  body: JsonObject,
  field: string,
  { byDefault, most }: { byDefault: number; most: number },
): number {
  const value = body[field] ?? byDefault;
  if (typeof value === 'number' && Number.isInteger(value) && value >= 1 && value <= most) return value;
  throw new Refusal(`${field}: expected an integer from 1 to ${most}`);
}
