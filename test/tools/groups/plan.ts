/** Turns `[group…] [--tier <name>] [--shard <index>/<total>] [--record] [--bail]` into the batches for run.ts. */
import { parseArgs } from 'node:util';
import { parseShard } from '../../../harness/suite/shards.ts';
import { scheduleBatches, splitIntoBatches } from './batches.ts';
import { readCpuTimes } from './cpu-times.ts';
import { type Selection, listFiles } from './files.ts';

interface Config {
  readonly GROUPS: Readonly<
    Record<string, Selection & { readonly jobs: number; readonly isOnRequest?: boolean }>
  >;
  readonly TIERS: Readonly<Record<string, Selection>>;
}

export interface PlannedGroup {
  readonly name: string;
  readonly jobs: number;
  readonly batches: readonly string[][];
}

export interface Plan {
  readonly groups: readonly PlannedGroup[];
  readonly size: 'quick' | 'full';
  /** Whether no further file begins after a failure. */
  readonly bails: boolean;
  /** The file that gets the CPU times. */
  readonly recordTo: string | undefined;
}

const OPTIONS = {
  tier: { type: 'string' },
  shard: { type: 'string' },
  record: { type: 'boolean' },
  bail: { type: 'boolean' },
} as const;

/** Without a tier, all files run at their full size. Throws for arguments that do not fit. */
export function planRun(args: string[], { GROUPS, TIERS }: Config): Plan {
  const { values, positionals } = parseArgs({ args, options: OPTIONS, allowPositionals: true });
  if (!positionals.every((name) => Object.hasOwn(GROUPS, name)))
    throw new Error(`Expected groups: ${Object.keys(GROUPS).join(', ')}. For one file: npx mocha <file>`);
  if (values.tier !== undefined && !Object.hasOwn(TIERS, values.tier))
    throw new Error(`--tier: expected ${Object.keys(TIERS).join(' or ')}, got "${values.tier}"`);
  if (values.record && process.platform !== 'linux') throw new Error('--record works only on Linux');

  const tier = values.tier === undefined ? undefined : new Set(listFiles(TIERS[values.tier]));
  const size = tier === undefined ? 'full' : 'quick';
  const timesFile = `test/cpu-times.${size}.json`;
  const times = readCpuTimes(timesFile);
  const names =
    positionals.length > 0 ? positionals : Object.keys(GROUPS).filter((name) => !GROUPS[name].isOnRequest);
  const groups = names.map((name) => {
    const files = listFiles(GROUPS[name]).filter((file) => tier?.has(file) ?? true);
    const batches = scheduleBatches(splitIntoBatches(files), times, parseShard(values.shard));
    return { name, jobs: GROUPS[name].jobs, batches };
  });
  return {
    groups: groups.filter(({ batches }) => batches.length > 0),
    size,
    bails: values.bail === true,
    recordTo: values.record ? timesFile : undefined,
  };
}
