/**
 * Turns Maelstrom's flags into a target and the options of `splitbrain test`. The target is the text of an ordinary
 * module, because checkers, `check` and `replay` load a run's target again by its path.
 */
import { existsSync, readFileSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { requireLevel } from '../../../checkers/isolation/level-names.ts';
import type * as workloads from '../../../targets/maelstrom/index.ts';
import { UsageError, messageOf } from '../../base/errors.ts';
import { LIMITS, withinLimit } from '../../base/limits.ts';
import type { Json, JsonObject } from '../../base/json.ts';
import { findOnPath } from '../../platform/executable.ts';
import { resolveCommand } from '../../platform/process/command.ts';
import { anchored, requireNodeNames } from '../../external/maelstrom/runtime.ts';
import { nodeNames } from '../../run/cluster-nodes.ts';
import { duration, wholeNumber } from '../../plan/values.ts';
import type { TestOptions } from '../test.ts';
import { type Flags, WORKLOADS } from './flags.ts';

export interface Translation {
  /** The faults as the user named them. These must occur, while the kinds that the translation adds need not. */
  readonly namedFaults: string;
  readonly name: string;
  readonly module: string;
  readonly options: TestOptions;
  /** What to tell a user who gives one of the flags that have no effect on this test. */
  readonly unusedFlagNotes: Readonly<Partial<Record<string, string>>>;
}

const DEFAULT_NODES = 5;
const TIMEOUT_MS = 5000;
const TRANSACTIONS = ['txn-list-append', 'txn-rw-register'];

const WORKLOADS_BY_FLAG = {
  topology: ['broadcast'],
  consistencyModels: TRANSACTIONS,
  maxTxnLength: TRANSACTIONS,
  keyCount: [...TRANSACTIONS, 'kafka'],
  maxWritesPerKey: [...TRANSACTIONS, 'kafka'],
};

/** Throws a UsageError that names the flag. Paths start at the working directory. */
export function translate(flags: Flags, args: readonly string[]): Translation {
  const nodes = parseNodes(flags);
  const latencyMs = wholeNumber('--latency', flags.latency, 0);
  const nemesis = translateNemesis(flags.nemesis, nodes.length);
  const timeLimitMs = duration('--time-limit', flags.timeLimit);
  // A fault lasts half of splitbrain's interval on average, so Maelstrom's interval is doubled. The first fault begins
  // within one interval, so the cap gives even a short test a fault.
  const intervalMs = Math.min(2 * duration('--nemesis-interval', flags.nemesisInterval), timeLimitMs);
  const timeoutMs = flags.workload === 'lin-kv' ? Math.max(1000, 10 * latencyMs) : TIMEOUT_MS;
  const logs = { stderr: flags.logStderr, send: flags.logNetSend, receive: flags.logNetRecv };
  const system = {
    args: args.map((argument) => anchored(argument, process.cwd())),
    // Nodes with names of their own are a fixed set. Otherwise, the target allows any number.
    ...(nodes.some((node, index) => node !== `n${index}`) && { nodes }),
    latencyMs,
    latencyDistribution: flags.latencyDist,
    print: Object.entries(logs).flatMap(([what, isOn]) => (isOn === true ? [what] : [])),
  };
  // The name becomes a directory in the store, so it needs safe characters, and must not be `latest`.
  const name = basename(flags.bin).replaceAll(/^\W|^(?=latest$)|[^\w.-]/g, '_');
  const { concurrency, runs, testCount, seed, out, json = false } = flags;
  return {
    name,
    module: generateModule(name, nodes.length, flags, system),
    options: {
      nemesis,
      concurrency,
      rate: parseRate(flags.rate),
      interval: `${intervalMs}ms`,
      timeLimit: flags.timeLimit,
      operationTimeout: `${timeoutMs}ms`,
      runs,
      testCount,
      out,
      json,
      seed,
    },
    namedFaults: namesPartition(flags) ? nemesis.replace(/partition:[^,]*/, 'partition') : nemesis,
    unusedFlagNotes: explainUnusedFlags(flags, { latencyMs, nemesis, nodes: nodes.length }),
  };
}

function explainUnusedFlags(
  flags: Flags,
  { latencyMs, nemesis, nodes }: { latencyMs: number; nemesis: string; nodes: number },
): Translation['unusedFlagNotes'] {
  const { workload } = flags;
  const notes: Record<string, string> = {};
  for (const [flag, users] of Object.entries(WORKLOADS_BY_FLAG))
    if (!users.includes(workload)) notes[flag] = `the workload ${workload} does not use this option`;
  if (flags.nodeCount !== undefined) notes['nodes'] = 'ignored, because --node-count overrides this option';
  if (latencyMs === 0) notes['latencyDist'] = 'this option has no effect, because the latency is 0';
  if (nemesis === 'none')
    notes['nemesisInterval'] = 'this option has no effect, because the test has no faults';
  if (nodes === 1 && namesPartition(flags))
    notes['nemesis'] = 'a cluster of one node cannot be partitioned, so no partition happens';
  return notes;
}

const splitList = (text: string): string[] => text.split(',').map((item) => item.trim());
const namesPartition = ({ nemesis = '' }: Flags): boolean => splitList(nemesis).includes('partition');

/** As in Maelstrom, `--node-count` replaces `--nodes`, and the other two flags add to either. */
function parseNodes({ nodeCount, nodes, node = [], nodesFile }: Flags): string[] {
  const listed = nodes === undefined ? [] : splitList(nodes);
  const numberFromZero = (count: number): string[] =>
    Array.from({ length: count }, (_, index) => `n${index}`);
  if (nodeCount === undefined && /^\d+$/.test(nodes ?? ''))
    throw new UsageError(`--nodes: expected names such as n1,n2; for a number, use --node-count ${nodes}`);
  const names = [
    ...(nodesFile === undefined ? [] : readNodeNames(nodesFile)),
    ...(nodeCount === undefined ? listed : numberFromZero(wholeNumber('--node-count', nodeCount, 1))),
    ...node,
  ];
  requireNodeNames('--nodes, --node or --nodes-file', names);
  return names.length === 0 ? nodeNames(DEFAULT_NODES) : names;
}

function readNodeNames(file: string): string[] {
  try {
    return readFileSync(file, 'utf8').trim().split(/\s+/);
  } catch (error) {
    throw new UsageError(`--nodes-file: cannot read ${file}: ${messageOf(error)}`, { cause: error });
  }
}

/** `partition` stands for Maelstrom's four shapes, without those that cut nothing among so few nodes. */
function translateNemesis(text: string | undefined, nodes: number): string {
  const kinds = ['one', 'halves', ...(nodes > 3 ? ['minority-third', 'ring'] : [])];
  const partition = nodes === 1 ? [] : [`partition:${kinds.join('+')}`];
  const parts = splitList(text ?? 'none').flatMap((part) => (part === 'partition' ? partition : [part]));
  return parts.length === 0 ? 'none' : parts.join();
}

function parseRate(text: string): number {
  const rate = Number(text);
  if (Number.isFinite(rate) && rate > 0) return withinLimit(LIMITS.rate, '--rate', rate, `"${text}"`);
  const reason = rate === 0 ? '; a test without operations shows nothing, so use a low rate such as 0.1' : '';
  throw new UsageError(`--rate: expected a number above 0, got "${text}"${reason}`);
}

function parseAvailability(text: string): number {
  const share = text === 'total' ? 1 : Number(text);
  if (share >= 0 && share <= 1 && text.trim() !== '') return share;
  throw new UsageError(`--availability: expected total, or a number from 0 to 1, got "${text}"`);
}

/** Maelstrom takes a bare name for a file in the working directory. Without such a file, PATH may have the program. */
function resolveProgram(bin: string): string {
  const isOnPath = !bin.includes('/') && !existsSync(bin) && findOnPath(bin) !== undefined;
  if (/\s/.test(bin) && !existsSync(bin))
    throw new UsageError(`--bin: there is no file "${bin}"; arguments for the program go after the flags`);
  return resolveCommand(isOnPath ? bin : resolve(bin), process.cwd(), '--bin');
}

/** The argument of the workload's `with`. The flags of other workloads are checked too. */
function parseWorkloadOptions(flags: Flags): JsonObject {
  const levels = splitList(flags.consistencyModels).map((level) =>
    requireLevel(level, '--consistency-models'),
  );
  const optionsByFlag: Record<keyof typeof WORKLOADS_BY_FLAG, JsonObject> = {
    topology: { topology: flags.topology },
    consistencyModels: { consistency: levels },
    maxTxnLength: { maxTxnLength: wholeNumber('--max-txn-length', flags.maxTxnLength, 1) },
    keyCount: { keyCount: wholeNumber('--key-count', flags.keyCount, 1) },
    maxWritesPerKey: { maxWritesPerKey: wholeNumber('--max-writes-per-key', flags.maxWritesPerKey, 1) },
  };
  const used = Object.entries(WORKLOADS_BY_FLAG)
    .filter(([, users]) => users.includes(flags.workload))
    .flatMap(([flag]) => Object.entries(optionsByFlag[flag as keyof typeof WORKLOADS_BY_FLAG]));
  return {
    ...Object.fromEntries(used),
    ...(flags.availability !== undefined && { availability: parseAvailability(flags.availability) }),
    stickyClients: true,
  };
}

/** All of the user's words enter the module as JSON. */
function generateModule(name: string, nodes: number, flags: Flags, system: JsonObject): string {
  const json = (value: Json): string => JSON.stringify(value);
  const workload: keyof typeof workloads = WORKLOADS[flags.workload];
  return `// Written by "splitbrain maelstrom test". Stored runs need this file for "check" and "replay".
import { defineTarget, maelstrom } from 'splitbrain';
import { ${workload} } from 'splitbrain/maelstrom';

const workload = ${workload}.with(${json(parseWorkloadOptions(flags))});

export default defineTarget({
  name: ${json(name)},
  nodes: ${nodes},
  system: maelstrom(${json(resolveProgram(flags.bin))}, ${json(system)}),
  workloads: [workload],
  claims: workload.checkers.map(({ name }) => ({ property: name, checker: name, under: 'any' })),
});
`;
}
