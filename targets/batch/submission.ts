/** Checks the request for a job, and fills in the defaults. Every mistake is a refusal that names the field. */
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
const SPLIT_BYTES = { usual: 2 * MIB, most: 16 * MIB };
const DEADLINE_MS = { usual: 10_000, most: 3_600_000 };
const FETCH_MS = { usual: 1500, most: 600_000 };
/** These defaults suit a heap of 80 MiB, which two tasks and the cache share. */
const SPILL_BYTES = { usual: 12 * MIB, most: 256 * MIB };
const GROUP_BYTES = { usual: 40 * MIB, most: 1024 * MIB };
export const CACHE_BYTES = { usual: 32 * MIB, most: 1024 * MIB };
const PARTITIONS_MAX = LIMITS.partitions.most;
/** By default, a shuffle has a partition for this much of the input, and at least one for each worker. */
const PARTITION_BYTES = 4 * MIB;

export interface Capabilities {
  /** The jobs by name. If a job lists its `parameters`, any other parameter is refused. */
  readonly jobs: Readonly<Record<string, { readonly parameters?: unknown }>>;
  readonly workers: number;
  readonly files: FileSystem;
}

/** Whether an export of a module is a job with this driver, or a round, which needs none. */
export function isJobFor(driver: string, exported: unknown): exported is object {
  return isJsonObject(exported) && (driver in exported || 'map' in exported);
}

export function idIn({ id }: JsonObject): string {
  if (typeof id === 'string' && /^[\w-]{1,64}$/.test(id)) return id;
  throw new Refusal('id: expected 1 to 64 letters, digits, - and _');
}

/**
 * Refuses a submission that may be a late copy of a forgotten job's. Every job that was accepted after the client had
 * seen `since` has a higher serial number. So if none of those is forgotten, an unknown id is really new.
 */
export function requireRecent({ since = null }: JsonObject, newestForgotten: number): void {
  if (since === null) return;
  if (typeof since !== 'number' || !Number.isInteger(since) || since < 0)
    throw new Refusal('since: expected the number in the field "accepted" of the master\'s status response');
  if (since < newestForgotten)
    throw new Refusal('since: later jobs are forgotten already, and this may be one; look for its output');
}

export async function specOf(
  body: JsonObject,
  { jobs, workers, files }: Capabilities,
): Promise<Omit<JobSpec, 'serial'>> {
  const unknown = Object.keys(body).find((field) => !FIELDS.includes(field));
  if (unknown !== undefined) throw new Refusal(`${unknown}: no such field${didYouMean(unknown, FIELDS)}`);
  const [name, from, output] = ['name', 'input', 'output'].map((field) => textIn(body, field));
  const names = Object.keys(jobs);
  if (!names.includes(name))
    throw new Refusal(
      `name: no job '${name}'${didYouMean(name, names)}; this engine has ${names.join(', ') || 'none'}`,
    );
  const { backups = 'stragglers' } = body;
  if (backups !== 'none' && backups !== 'stragglers' && backups !== 'all')
    throw new Refusal('backups: expected none, stragglers or all');
  const parameters = parametersIn(body, jobs[name].parameters);
  if (output.endsWith('/')) throw new Refusal('output: expected a path without / at its end');
  if (overlap(output, SCRATCH))
    throw new Refusal(`output: ${SCRATCH} is reserved for temporary files; choose another folder`);
  const [input, taken] = await Promise.all([files.list(from), files.list(output)]);
  if (input.length === 0) throw new Refusal(`input: there is no file at ${from}; put it there first`);
  if (taken.length > 0) throw new Refusal(`output: ${output} exists; remove it, or choose another folder`);
  const bytes = input.reduce((sum, { length }) => sum + length, 0);
  const usual = Math.min(PARTITIONS_MAX, workers * Math.ceil((bytes + 1) / (workers * PARTITION_BYTES)));
  return {
    id: idIn(body),
    name,
    input,
    output,
    parameters,
    partitions: countIn(body, 'partitions', { usual, most: PARTITIONS_MAX }),
    splitBytes: countIn(body, 'splitBytes', SPLIT_BYTES),
    deadlineMs: body.deadlineMs === null ? null : countIn(body, 'deadlineMs', DEADLINE_MS),
    fetchMs: countIn(body, 'fetchMs', FETCH_MS),
    backups,
    spillBytes: countIn(body, 'spillBytes', SPILL_BYTES),
    groupBytes: countIn(body, 'groupBytes', GROUP_BYTES),
    ...('cacheBytes' in body && { cacheBytes: countIn(body, 'cacheBytes', CACHE_BYTES) }),
  };
}

/** Whether one folder is, or lies in, the other. */
export function overlap(a: string, b: string): boolean {
  return `${a}/`.startsWith(`${b}/`) || `${b}/`.startsWith(`${a}/`);
}

function parametersIn({ parameters = {} }: JsonObject, known: unknown): JsonObject {
  if (!isJsonObject(parameters)) throw new Refusal('parameters: expected an object');
  if (!Array.isArray(known)) return parameters;
  const unknown = Object.keys(parameters).find((name) => !known.includes(name));
  if (unknown === undefined) return parameters;
  throw new Refusal(`parameters: the job has no '${unknown}'; it has ${known.join(', ') || 'none'}`);
}

function textIn(body: JsonObject, field: string): string {
  const value = body[field];
  if (typeof value === 'string') return value;
  throw new Refusal(`${field}: expected a string`);
}

function countIn(body: JsonObject, field: string, { usual, most }: { usual: number; most: number }): number {
  const value = body[field] ?? usual;
  if (typeof value === 'number' && Number.isInteger(value) && value >= 1 && value <= most) return value;
  throw new Refusal(`${field}: expected an integer from 1 to ${most}`);
}
