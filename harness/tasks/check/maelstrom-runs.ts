/**
 * Chooses the rule for a run of Maelstrom. Its history does not name the workload, but the top of `jepsen.log` does. If
 * the log was not kept, the path tells: Maelstrom stores a run in `store/<workload>/<time>`.
 */
import { realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { requireLevel } from '../../../checkers/isolation/level-names.ts';
import type { Assumptions, Level } from '../../../checkers/index.ts';
import { attempt } from '../../base/attempt.ts';
import { readFirstBytes } from '../../history/formats/input.ts';

/** The workloads that have a `--checker` of their name. */
const CHECKERS = ['broadcast', 'echo', 'g-counter', 'g-set', 'kafka', 'pn-counter', 'unique-ids'] as const;

interface Rule {
  readonly checker?: (typeof CHECKERS)[number];
  readonly model?: string;
  readonly levels?: readonly Level[];
  readonly assume?: Assumptions;
}

const RULES = new Map<string, Rule>([
  ...CHECKERS.map((checker) => [checker, { checker }] as const),
  ['lin-kv', { model: 'cas-register' }],
  ['txn-list-append', { levels: ['strict-serializable'] }],
  ['txn-rw-register', { levels: ['strict-serializable'], assume: { writesFollowReads: true } }],
]);

/** The log begins with the test's options, which take a few kilobytes. */
const HEAD_BYTES = 1 << 16;

/** Empty if there is no log to read. */
function readLogHead(directory: string): string {
  return attempt(() => readFirstBytes(join(directory, 'jepsen.log'), HEAD_BYTES).toString()) ?? '';
}

/** Undefined if the directory is not a run of one of Maelstrom's workloads. */
export function findWorkload(directory: string, log = readLogHead(directory)): string | undefined {
  const logged = /^[ {]:name "(.*)"/m.exec(log)?.[1];
  // One of Jepsen's own tests may have the same name, and other rules.
  if (logged !== undefined && !log.includes('maelstrom.')) return undefined;
  const name = logged ?? basename(dirname(realpathSync(directory)));
  return RULES.has(name) ? name : undefined;
}

interface RunRule {
  readonly workload: string;
  readonly rule: Rule;
  readonly note: string;
  /** The share of the operations that must succeed. */
  readonly availability: number;
}

export function findRule(directory: string): RunRule | undefined {
  const log = readLogHead(directory);
  const workload = findWorkload(directory, log);
  const defaults = RULES.get(workload ?? '');
  if (workload === undefined || defaults === undefined) return undefined;
  const loggedLevels =
    /^[ {]:consistency-models\s+[[(]([^\])]*)/m.exec(log)?.[1].match(/[^\s:,]+/g) ?? undefined;
  const levels =
    defaults.levels &&
    loggedLevels?.map((name) => requireLevel(name, `${join(directory, 'jepsen.log')}: :consistency-models`));
  const rule = levels === undefined ? defaults : { ...defaults, levels };
  const flags = [
    rule.checker && `--checker ${rule.checker}`,
    rule.model && `--model ${rule.model}`,
    rule.levels && `--consistency ${rule.levels.join()}`,
    rule.assume && '--wfr-keys',
  ].filter((flag) => flag !== undefined);
  const note = `checked by the rule of Maelstrom's workload ${workload}: ${flags.join(' ')}`;
  const share = /^[ {]:availability (:total|[\d.]+)/m.exec(log)?.[1] ?? '0';
  return { workload, rule, note, availability: share === ':total' ? 1 : Number(share) };
}
