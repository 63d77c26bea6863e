/**
 * Starts a harness, kills it by SIGKILL after a given time, and lets the next start clean up. After that, the machine
 * must be as before. This file asks the system what is left, not the code under test.
 */
import { execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import Docker from 'dockerode';
import { findRuntime } from '../../../harness/stock/registry.ts';
import { processStart } from '../../../harness/platform/owner.ts';
import { isJsonObject } from '../../../harness/base/json.ts';
import { sleep } from '../../../harness/base/time.ts';

/** The result of one kill. */
export interface Moment {
  readonly runtime: string;
  readonly from: From;
  readonly afterMs: number;
  /** State of the harness: `starting the cluster`, or the number of active faults and the last change. */
  readonly during: string;
  /** Processes, containers, networks, volumes, files and rules left behind. Must be empty. */
  readonly left: readonly string[];
}

/** The event from which the time until the kill counts. */
export type From = 'its cluster starting' | 'its cluster up';

const HARNESS = fileURLToPath(new URL('./harness.ts', import.meta.url));
/** Processes, containers and networks may take this long to disappear. */
const GONE_MS = 5000;

/** If the cluster is not up after this time, the harness is killed anyway. */
const START_MS = 60_000;
const STARTING = 'starting the cluster';
const STARTED = 'no fault yet';

/** Kills the harness `afterMs` after the event `from`. */
export async function killAfter(runtime: string, from: From, afterMs: number, seed: string): Promise<Moment> {
  const directory = mkdtempSync(join(tmpdir(), 'crash-'));
  const runId = `crash-${process.pid}-${seed}`;
  const before = hostState();
  const harness = spawn(process.execPath, [HARNESS, runtime, runId, directory, seed], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const gone = new Promise<void>((resolve) => void harness.once('exit', () => resolve()));
  let during = 'not yet starting';
  const reached = new AbortController();
  createInterface({ input: harness.stdout }).on('line', (line) => {
    during = wordsFor(line) ?? during;
    if (during === (from === 'its cluster up' ? STARTED : STARTING)) reached.abort();
  });
  try {
    await sleep(START_MS, reached.signal);
    await sleep(afterMs);
    const own = descendants(harness.pid ?? -1);
    harness.kill('SIGKILL');
    await gone;
    await findRuntime(runtime).reap();
    return { runtime, from, afterMs, during, left: await whatIsLeft(runId, directory, own, before) };
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function wordsFor(line: string): string | undefined {
  const said: unknown = JSON.parse(line);
  if (!isJsonObject(said)) return undefined;
  const { starting, started, begins, ends, inForce } = said;
  if (starting !== undefined) return STARTING;
  if (started !== undefined) return STARTED;
  const count = `${Number(inForce)} in force`;
  if (typeof begins === 'string') return `${count}, ${begins} begins`;
  return typeof ends === 'string' ? `${count}, ${ends} ends` : undefined;
}

/** Looks again until nothing is left or time is up. */
async function whatIsLeft(
  runId: string,
  directory: string,
  own: ReadonlyMap<number, string>,
  before: ReadonlySet<string>,
): Promise<string[]> {
  const deadline = performance.now() + GONE_MS;
  for (;;) {
    const left = [
      ...processesOf(directory, own),
      ...(await thingsOf(runId)),
      ...filesOf(runId),
      ...(await hostChanges(before)),
    ];
    if (left.length === 0 || performance.now() >= deadline) return left;
    await sleep(200);
  }
}

/** All descendants of this process, each with its start time. */
function descendants(root: number): Map<number, string> {
  const found = new Map<number, string>();
  const lines = execFileSync('ps', ['-eo', 'pid=,ppid='], { encoding: 'utf8' }).trim().split('\n');
  const children = lines.map((line) => line.trim().split(/\s+/).map(Number));
  const visit = (parent: number): void => {
    for (const [pid = -1, ppid] of children) {
      if (ppid !== parent || found.has(pid)) continue;
      const start = processStart(pid);
      if (start !== undefined) found.set(pid, start);
      visit(pid);
    }
  };
  visit(root);
  return found;
}

/** The harness's processes that still run, and any others whose arguments name the run's directory. */
function processesOf(directory: string, own: ReadonlyMap<number, string>): string[] {
  const running = [...own].filter(([pid, start]) => processStart(pid) === start).map(([pid]) => pid);
  const named = execFileSync('ps', ['-eo', 'pid=,stat=,args='], { encoding: 'utf8' })
    .split('\n')
    .filter((line) => line.includes(directory) && !/^\s*\d+\s+Z/.test(line));
  return [...running.map((pid) => `process ${pid}`), ...named.map((line) => `process ${line.trim()}`)];
}

/** Everything in the Docker engine that has the run's label. Empty without an engine. */
async function thingsOf(runId: string): Promise<string[]> {
  const docker = new Docker();
  const filters = { label: [`splitbrain.run=${runId}`] };
  try {
    const [containers, networks, { Volumes: volumes }] = await Promise.all([
      docker.listContainers({ all: true, filters }),
      docker.listNetworks({ filters }),
      docker.listVolumes({ filters }),
    ]);
    return [
      ...containers.map(({ Id }) => `container ${Id}`),
      ...networks.map(({ Name }) => `network ${Name}`),
      ...volumes.map(({ Name }) => `volume ${Name}`),
    ];
  } catch {
    return [];
  }
}

/** Temporary files with the run's name. */
function filesOf(runId: string): string[] {
  const names = readdirSync(tmpdir(), { withFileTypes: true }).flatMap((entry) => {
    if (!entry.isDirectory() || !entry.name.startsWith('splitbrain')) return [entry.name];
    return [entry.name, ...readdirSync(join(tmpdir(), entry.name))];
  });
  return names.filter((name) => name.includes(runId)).map((name) => `file ${name}`);
}

/** New rules on the host, without those that the engine keeps for its present networks. */
async function hostChanges(before: ReadonlySet<string>): Promise<string[]> {
  const changes = [...hostState()].filter((line) => !before.has(line));
  if (changes.length === 0) return [];
  const networks = await new Docker().listNetworks().catch(() => []);
  const prefixes = networks.flatMap(({ IPAM }) =>
    (IPAM?.Config ?? []).flatMap(({ Subnet = '' }) => {
      const [prefix] = /^(?:\d+\.){2,3}(?=\d+\/)/.exec(Subnet) ?? [];
      return prefix === undefined ? [] : [` ${prefix}`];
    }),
  );
  return changes
    .filter((line) => !prefixes.some((prefix) => line.includes(prefix)))
    .map((line) => `host: ${line}`);
}

/** The host's packet filters and queueing rules, without the engine's rules for bridges and containers. */
function hostState(): Set<string> {
  const engines = /\bbr-[0-9a-f]{12}\b|\bveth[0-9a-f]+\b|\bdocker0\b|\bDOCKER\b|^[:#*]|^COMMIT$/;
  return new Set(
    [...lines('iptables-save', []), ...lines('tc', ['qdisc', 'show'])].filter(
      (line) => line !== '' && !engines.test(line),
    ),
  );
}

/** The lines that a command prints. Empty if this user may not run it. */
function lines(command: string, parameters: readonly string[]): string[] {
  try {
    return execFileSync(command, parameters, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).split(
      '\n',
    );
  } catch {
    return [];
  }
}
