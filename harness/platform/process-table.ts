/** The processes of this machine as the system reports them: from /proc on Linux, and from `ps` elsewhere. */
import { execFileSync } from 'node:child_process';
import { readdirSync, readlinkSync } from 'node:fs';
import { attempt, tryReadFile } from '../base/attempt.ts';
import { NANOS_PER_MS } from '../base/time.ts';
import type { NodeState } from '../cluster/cluster.ts';

export interface ProcessEntry {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** The start time, as the system writes it. */
  readonly start: string;
  /** `<pid>@<start>`, which no later process has. */
  readonly mark: string;
  /** A zombie is down. */
  readonly state: NodeState;
  /** Whether a tracer has stopped it. That counts as paused, but may last only for one system call. */
  readonly isHeldByTracer: boolean;
  /** Whether the tag is in the environment of the process, or in the name of its open file with descriptor 3. */
  carries(tag: string): boolean;
}

export const HAS_PROC = process.platform === 'linux';
/** The unit of times in /proc. */
const TICK_MS = 10;
/** The kernel's flags PF_EXITING and PF_SIGNALED. */
const EXIT_FLAGS = 0x4 | 0x400;
const CAPABILITY_BITS = { SYS_PTRACE: 19n, SYS_ADMIN: 21n };

export function listProcesses(): ProcessEntry[] {
  if (!HAS_PROC) return listByPs();
  return readdirSync('/proc').flatMap((name) => (/^\d+$/.test(name) ? (fromProc(Number(name)) ?? []) : []));
}

export function findProcess(pid: number): ProcessEntry | undefined {
  return HAS_PROC ? fromProc(pid) : listByPs(pid).at(0);
}

/** One process, or all. */
export function listByPs(only?: number): ProcessEntry[] {
  const which = only === undefined ? ['axeww'] : ['-p', String(only)];
  const columns = ['pid', 'ppid', 'pgid', 'stat', 'lstart', 'command'].flatMap((name) => ['-o', `${name}=`]);
  // `ps` writes the time in the user's language and time zone, which may differ between two harnesses.
  const env = { ...process.env, LC_ALL: 'C', TZ: 'UTC' };
  const text = attempt(() =>
    execFileSync('ps', [...which, ...columns], { encoding: 'utf8', env, stdio: 'pipe', maxBuffer: Infinity }),
  );
  return (text?.match(/\S.*/g) ?? []).map((line) => {
    const [pid, parent, group, state, ...start] = line.split(/\s+/, 9);
    return createEntry(Number(pid), [state, parent, group], start.join('_'), (tag) => line.includes(tag));
  });
}

/** The CPU time that a process has used. 0 if that is not known, as on systems without /proc. */
export function processorMsOf(pid: number): number {
  const [user = 0, system = 0] = readStat(pid)?.slice(11, 13).map(Number) ?? [];
  return (user + system) * TICK_MS;
}

/** How long the main thread of a process was ready to run, and had no CPU core. 0 on systems without /proc. */
export function readWaitedMs(pid: number): number {
  const [, waitedNs = 0] = tryReadFile(`/proc/${pid}/schedstat`).split(' ');
  return Number(waitedNs) / NANOS_PER_MS;
}

/** Whether a process or thread is gone, or has begun to exit. Needs /proc. */
export function isExiting(pid: number): boolean {
  const flags = readStat(pid)?.[6];
  return flags === undefined || (Number(flags) & EXIT_FLAGS) !== 0;
}

export function hasCapability(name: keyof typeof CAPABILITY_BITS): boolean {
  const bits = /^CapEff:\s*(\w+)/m.exec(tryReadFile('/proc/self/status'))?.[1] ?? '0';
  return ((BigInt(`0x${bits}`) >> CAPABILITY_BITS[name]) & 1n) === 1n;
}

/**
 * The fields of /proc/<pid>/stat after the command name, which may contain spaces and parentheses. By index: 0 state, 1
 * parent, 2 group, 6 flags, 11 and 12 CPU time in user and kernel mode, 19 start time.
 */
function readStat(pid: number): string[] | undefined {
  const stat = tryReadFile(`/proc/${pid}/stat`);
  return stat === '' ? undefined : stat.slice(stat.lastIndexOf(')') + 2).split(' ');
}

function fromProc(pid: number): ProcessEntry | undefined {
  const fields = readStat(pid);
  if (fields === undefined) return undefined;
  const carries = (tag: string): boolean =>
    attempt(() => readlinkSync(`/proc/${pid}/fd/3`))?.includes(tag) === true ||
    tryReadFile(`/proc/${pid}/environ`).includes(tag);
  return createEntry(pid, fields, fields[19], carries);
}

function parseState(letters: string): NodeState {
  if (/^[ZX]/.test(letters)) return 'down';
  return /^t/i.test(letters) ? 'paused' : 'running';
}

function createEntry(
  pid: number,
  [letters, parent, group]: readonly string[],
  start: string,
  carries: ProcessEntry['carries'],
): ProcessEntry {
  return {
    pid,
    parent: Number(parent),
    group: Number(group),
    start,
    mark: `${pid}@${start}`,
    state: parseState(letters),
    isHeldByTracer: letters.startsWith('t'),
    carries,
  };
}
