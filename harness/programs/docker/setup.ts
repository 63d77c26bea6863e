/**
 * Installs and starts a Docker engine on Debian and Ubuntu, when run as root. Build machines often have no init system
 * that would keep the engine running.
 */
import { spawn } from 'node:child_process';
import { closeSync, existsSync, fstatSync, openSync, readFileSync } from 'node:fs';
import { HarnessError, messageOf } from '../../base/errors.ts';
import { eventually, poll, type Polling } from '../../base/polling.ts';
import { lastLines } from '../../cluster/not-started.ts';
import { installPackages } from '../../platform/apt.ts';
import { remedyForNamed, remedyForPodman } from '../../platform/docker/address.ts';
import { findOnPath } from '../../platform/executable.ts';
import { runCommand } from '../../platform/run-command.ts';
import { findEngine, type DockerEngine } from '../../platform/docker/engine.ts';
import { osRelease } from '../../platform/image/recipes.ts';
import { findRunningDockerd, removeStalePidFiles } from './pid-files.ts';

export const ENGINE_LOG = '/var/log/splitbrain-dockerd.log';

const READY_TIMEOUT_MS = 30_000;
const UNTIL_READY: Polling = { withinMs: READY_TIMEOUT_MS, everyMs: 200 };
const LOG_LINES_SHOWN = 8;

const PACKAGES = {
  dockerd: 'docker.io',
  iptables: 'iptables',
  ip: 'iproute2',
  mmdebstrap: 'mmdebstrap',
} as const;

type Program = keyof typeof PACKAGES;

export const ENGINE_PROGRAMS: readonly Program[] = ['dockerd', 'iptables', 'ip'];
/** Programs that build the base image where no registry can be reached. */
export const BUILDER_PROGRAMS: readonly Program[] = ['mmdebstrap'];

/** Why the engine cannot be set up here; undefined when it can. */
export function setupObstacle(): string | undefined {
  const system = osRelease('ID');
  if (process.platform !== 'linux')
    return 'splitbrain cannot install Docker on this operating system; install it yourself: https://docs.docker.com/get-docker/';
  const remedy = remedyForNamed() ?? remedyForPodman();
  if (remedy !== undefined) return remedy;
  if (system !== 'debian' && system !== 'ubuntu')
    return `install Docker Engine with the package manager of ${system ?? 'this system'}, and start it`;
  if (process.getuid?.() !== 0)
    return 'run `splitbrain doctor --fix` as root (sudo), or have Docker Engine installed and started';
  return undefined;
}

/** Installs the packages of missing programs. Rejects with a HarnessError if apt fails, or would remove a package. */
export async function installPrograms(
  programs: readonly Program[],
  progress: (line: string) => void,
): Promise<void> {
  const missing = programs.filter((program) => !findOnPath(program));
  const refusals = await installPackages(
    missing.map((program) => ({ name: PACKAGES[program] })),
    progress,
  );
  if (refusals.length === 0) return;
  const reasons = refusals.map(({ reason }) => reason).join('; ');
  throw new HarnessError(`${reasons}; install it yourself if you want that, or use --runtime process`);
}

export async function startEngine(progress: (line: string) => void): Promise<void> {
  const engine = findEngine(1000);
  if (!existsSync('/run/systemd/system')) {
    if (await waitForRunningDockerd(engine, progress)) return;
    removeStalePidFiles();
    progress(`starting dockerd in the background, its log in ${ENGINE_LOG}`);
    await startDaemon(engine, ['dockerd'], ENGINE_LOG);
    return;
  }
  progress('starting the Docker engine (systemctl start docker)');
  const { code, output } = await runCommand('systemctl', ['start', 'docker'], {
    timeoutMs: READY_TIMEOUT_MS,
  });
  if (code !== 0) throw new HarnessError(`systemctl start docker failed: ${lastLines(output, 5)}`);
  await waitUntilReady(engine, () => undefined);
}

/**
 * A dockerd that runs without responding may be starting or shutting down, and no second dockerd can start meanwhile.
 * Returns true once it responds, and false once no dockerd runs. Rejects with a HarnessError if it stays silent.
 */
async function waitForRunningDockerd(
  engine: DockerEngine,
  progress: (line: string) => void,
): Promise<boolean> {
  const pid = findRunningDockerd();
  if (pid === undefined) return false;
  progress(`waiting for dockerd, which runs as process ${pid} but does not respond yet`);
  const hasEnded = (): boolean => findRunningDockerd() === undefined;
  if (await eventually(async () => hasEnded() || (await answers(engine)), UNTIL_READY)) return !hasEnded();
  throw new HarnessError(
    `${describeTimeout(engine)}; stop the dockerd that runs as process ${pid}, and try again`,
  );
}

/**
 * Starts a daemon that outlives this process, and waits until the engine responds. Rejects with a HarnessError that
 * shows the end of the daemon's log when the daemon ends at once or never responds.
 */
export async function startDaemon(
  engine: DockerEngine,
  command: readonly string[],
  logFile: string,
): Promise<void> {
  const [program = '', ...parameters] = command;
  const log = openSync(logFile, 'a');
  // The lines of earlier daemons would be mistaken for the cause of a failure.
  const earlierBytes = fstatSync(log).size;
  let ended: string | undefined;
  // The daemon gets a session and a log of its own, so that it keeps no resource of the command that started it.
  const daemon = spawn(program, parameters, { detached: true, cwd: '/', stdio: ['ignore', log, log] });
  closeSync(log);
  daemon.once('error', (error) => (ended = `could not be started: ${messageOf(error)}`));
  daemon.once(
    'exit',
    (code, signal) => (ended = `exited immediately (${signal ?? `exit code ${code ?? 0}`})`),
  );
  daemon.unref();
  try {
    await waitUntilReady(engine, () => ended);
  } catch (error) {
    const lines = lastLines(readFileSync(logFile).toString('utf8', earlierBytes), LOG_LINES_SHOWN);
    throw new HarnessError(`${program}: ${messageOf(error)}. The end of its log, ${logFile}:\n${lines}`);
  }
}

async function waitUntilReady(engine: DockerEngine, ended: () => string | undefined): Promise<void> {
  const isDecided = (isUp: boolean): boolean => isUp || ended() !== undefined;
  if (await poll(() => answers(engine), isDecided, UNTIL_READY)) return;
  throw new HarnessError(ended() ?? describeTimeout(engine));
}

function describeTimeout(engine: DockerEngine): string {
  return `no response at ${engine.address} in ${READY_TIMEOUT_MS / 1000} s`;
}

export async function answers(engine: DockerEngine): Promise<boolean> {
  return engine.version().then(
    () => true,
    () => false,
  );
}
