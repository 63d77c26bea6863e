/**
 * Keeps every process of a command from a PostgreSQL, MySQL or Redis server that splitbrain has not started.
 * Wrappers and the preloaded script miss native code, so Linux itself holds each `connect` (seccomp.ts).
 *
 * A network namespace would also cut off the tests' other services, and Ubuntu allows none without root. Landlock
 * knows only port numbers. Neither can tell a database from another server, which takes the connection's first bytes.
 */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { fileURLToPath } from 'node:url';
import { tryReadFile } from '../../base/attempt.ts';
import { messageOf } from '../../base/errors.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { listenOnLoopback } from '../../cluster/ports.ts';
import { RunMarks } from '../../platform/process/marks.ts';
import type { ProcessStart } from '../../external/barrier.ts';
import { type BarrierSettings, type EnclosedCommand, type Reports, locateReports } from './protocol.ts';

export const BARRIER_VARIABLE = 'SPLITBRAIN_BARRIER';

const MAIN = fileURLToPath(moduleBeside(import.meta.url, './barrier-main'));
/** Generous, because it only guards against a hang. */
const SELF_TEST_MS_MAX = 60_000;
/** Patterns in the output of a failed self-test, each with its explanation. */
const OBSTACLES = [
  [
    /koffi/i,
    'the optional package koffi cannot be loaded; install splitbrain with its optional dependencies',
  ],
  [/seccomp: EBUSY/, 'another program supervises the system calls here, as WSL does in mirrored mode'],
  [/seccomp: |ENOSYS/, 'it needs seccomp, in Linux 5.6 or later'],
  [
    /EPERM|EACCES/,
    'a process may not inspect its children; add SYS_PTRACE to the container, or set kernel.yama.ptrace_scope to 1',
  ],
] as const;

/** The errors of sudo, rootless Podman and snap when they cannot gain privileges, and the barrier's own error. */
const BLOCKED_PROGRAM_ERRORS =
  /"no new privileges" flag is set|newuidmap: .*|snap-confine .*|splitbrain has refused a connection of \S+\b/;

/** The standard streams, and the tag of the process group. */
const NODE_DESCRIPTORS = [0, 1, 2, 3];
/** These would also affect the barrier's own Node process, so they are passed to the command separately. */
const NODE_VARIABLES = [
  'NODE_OPTIONS',
  'NODE_CHANNEL_FD',
  'NODE_COMPILE_CACHE',
  'NODE_V8_COVERAGE',
  'LD_PRELOAD',
];

export type Enclose = (
  start: ProcessStart,
  settings: BarrierSettings,
  descriptors?: EnclosedCommand['descriptors'],
) => ProcessStart;

let selfTest: Promise<string | undefined> | undefined;

export const isSwitchedOff = (): boolean => process.env[BARRIER_VARIABLE] === 'off';

/** Why this machine has no barrier. Undefined once a connection has really been redirected. */
export async function findBarrierObstacle(): Promise<string | undefined> {
  if (isSwitchedOff()) return `${BARRIER_VARIABLE} is set to off`;
  if (process.platform !== 'linux' || !['x64', 'arm64'].includes(process.arch))
    return 'it needs Linux on x64 or arm64';
  return (selfTest ??= testBarrier().catch(messageOf));
}

/** Without a barrier, the result leaves a command as it is. exposure.ts says whether that is safe. */
export async function prepareBarrier(): Promise<Enclose> {
  return (await findBarrierObstacle()) === undefined ? enclose : (start) => start;
}

function enclose(
  { command, args, env, user }: ProcessStart,
  settings: BarrierSettings,
  descriptors: EnclosedCommand['descriptors'] = NODE_DESCRIPTORS,
): ProcessStart {
  const variables = Object.fromEntries(NODE_VARIABLES.map((name) => [name, env[name] ?? null]));
  const enclosed: EnclosedCommand = { command, args, user, descriptors, variables };
  const others = Object.entries(env).filter(([name]) => !NODE_VARIABLES.includes(name));
  return {
    command: process.execPath,
    args: ['--no-warnings', MAIN, JSON.stringify([settings, enclosed])],
    env: { ...Object.fromEntries(others), NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'] },
  };
}

export function readReports<Name extends keyof Reports>(directory: string, name: Name): Reports[Name][] {
  const lines = tryReadFile(locateReports(directory, name)).split('\n').slice(0, -1);
  return lines.map((line) => JSON.parse(line) as Reports[Name]);
}

/** A child connects to a socket of PostgreSQL that does not exist, and must arrive at a server of this process. */
async function testBarrier(): Promise<string | undefined> {
  const marks = new RunMarks(`barrier-${randomUUID()}`);
  const server = createServer((socket) => socket.on('error', () => undefined).end());
  try {
    const directory = marks.privateDirectory();
    const routes = { servers: { postgres: await listenOnLoopback(server) }, ownPorts: [], kinds: {} };
    let arrivals = 0;
    server.on('connection', () => arrivals++);
    const script = `net.connect('.s.PGSQL.5432').resume().write('test')`;
    const client = {
      command: process.execPath,
      args: ['-e', script],
      env: { ...process.env, NODE_OPTIONS: '' },
    };
    const { command, args, env } = enclose(client, { directory, routes });
    const child = spawn(command, args, {
      cwd: directory,
      env,
      stdio: ['ignore', 'ignore', 'pipe', 'pipe'],
      timeout: SELF_TEST_MS_MAX,
      killSignal: 'SIGKILL',
    });
    let errors = '';
    child.stderr?.on('data', (chunk: Buffer) => (errors += chunk.toString()));
    const [code] = (await once(child, 'close')) as [number | null];
    return code === 0 && arrivals > 0 ? undefined : explainSelfTest(errors);
  } finally {
    server.close();
    marks.remove();
  }
}

/** Undefined unless the output of a failed command shows that the barrier has hindered one of its programs. */
export function explainBarrierFailure(output: string): string | undefined {
  const words = isSwitchedOff() ? undefined : BLOCKED_PROGRAM_ERRORS.exec(output)?.[0];
  if (words === undefined) return undefined;
  return (
    `a program of the tests cannot work behind the barrier that protects your own databases (${words}). ` +
    `Run that step before splitbrain, or stop your own databases and set ${BARRIER_VARIABLE}=off.`
  );
}

export function explainSelfTest(errors: string): string {
  const known = OBSTACLES.find(([pattern]) => pattern.test(errors))?.[1];
  const firstError = /^.*(?:Error|failed).*/m.exec(errors)?.[0];
  return known ?? `its self-test has failed: ${firstError ?? 'no connection arrived'}`;
}
