/**
 * Starts a second Docker engine in its own network namespace on this machine. For the harness it is an engine on
 * another machine, which DOCKER_HOST names.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DockerEngine } from '../../../harness/platform/docker/engine.ts';
import { imageName } from '../../../harness/platform/image/image.ts';
import { startDaemon } from '../../../harness/programs/docker/setup.ts';
import { processStart } from '../../../harness/platform/owner.ts';
import { sleep } from '../../../harness/base/time.ts';

const LOAD_TIMEOUT_MS = 120_000;

/** An engine that runs until it is disposed of. */
export interface SecondEngine extends AsyncDisposable {
  /** The value for DOCKER_HOST. */
  readonly address: string;
  /** Drops packets to the ports that the engine publishes, or lets them pass again. */
  blockPorts(blocked: boolean): void;
}

/** Starts the engine and copies the base image of the first engine to it. */
export async function startSecondEngine(first: DockerEngine): Promise<SecondEngine> {
  const directory = mkdtempSync(join(tmpdir(), 'splitbrain-engine-'));
  const id = process.pid % 10_000;
  const [space, cable] = [`splitbrain-${id}`, `sb${id}`];
  const network = `10.214.${id % 250}`;
  const ip = (...parameters: string[]): unknown => execFileSync('ip', parameters, { stdio: 'pipe' });
  const within = [`--net=/run/netns/${space}`];
  const pidFile = join(directory, 'pid');
  const remove = async (): Promise<void> => {
    await end(pidFile);
    ip('netns', 'del', space);
    rmSync(directory, { recursive: true, force: true });
  };
  ip('netns', 'add', space);
  try {
    ip('link', 'add', `${cable}a`, 'type', 'veth', 'peer', 'name', `${cable}b`, 'netns', space);
    ip('addr', 'add', `${network}.1/24`, 'dev', `${cable}a`);
    ip('link', 'set', `${cable}a`, 'up');
    ip('-n', space, 'addr', 'add', `${network}.2/24`, 'dev', `${cable}b`);
    for (const link of ['lo', `${cable}b`]) ip('-n', space, 'link', 'set', link, 'up');
    const address = `tcp://${network}.2:2375`;
    const places = [`--data-root=${directory}/data`, `--exec-root=${directory}/exec`, `--pidfile=${pidFile}`];
    const command = ['nsenter', ...within, 'dockerd', ...places, `--host=${address}`, '--tls=false'];
    const engine = new DockerEngine(address, 1000);
    await startDaemon(engine, command, join(directory, 'log'));
    await copyImage(first, engine);
    const rule = ['--in-interface', `${cable}b`, '-p', 'tcp', '--dport', '20000:32000', '-j', 'DROP'];
    return {
      address,
      blockPorts(blocked) {
        // The rule must come before the engine's own rules, which forward the packets to containers.
        const change = [blocked ? '-I' : '-D', 'PREROUTING', ...rule];
        execFileSync('nsenter', [...within, 'iptables', '-w', '-t', 'mangle', ...change], { stdio: 'pipe' });
      },
      [Symbol.asyncDispose]: remove,
    };
  } catch (error) {
    await remove();
    throw error;
  }
}

async function copyImage(from: DockerEngine, to: DockerEngine): Promise<void> {
  const name = await imageName(from);
  await to.within(LOAD_TIMEOUT_MS).ask('load the base image', async (docker) => {
    const image = await from
      .within(LOAD_TIMEOUT_MS)
      .ask('save the base image', (source) => source.getImage(name).get());
    const report = await docker.loadImage(image);
    for await (const _ of report);
  });
}

/** Ends the daemon and everything that it runs, and waits for the end. */
async function end(pidFile: string): Promise<void> {
  let pid: number;
  try {
    pid = Number(readFileSync(pidFile, 'utf8'));
  } catch {
    return; // It never got so far.
  }
  process.kill(pid, 'SIGTERM');
  while (processStart(pid) !== undefined) await sleep(100);
}
