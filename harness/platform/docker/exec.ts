/**
 * Runs commands in containers: in a running one, or in a container of their own. The latter can share the network of a
 * paused node, in which the engine refuses to execute anything.
 */
import { PassThrough, type Readable } from 'node:stream';
import type Docker from 'dockerode';
import { buffer } from 'node:stream/consumers';
import { poll } from '../../base/polling.ts';
import { demultiplex } from './archive.ts';
import { Container } from './container.ts';
import type { DockerEngine } from './engine.ts';
import { CAPABILITIES } from './layout.ts';

const EXIT_CODE_MS_MAX = 2000;
const EXIT_CODE_POLL_MS = 10;

export interface ExecResult {
  /** -1 when the engine reports none, as for a command whose container ended. */
  readonly exitCode: number;
  readonly output: string;
}

export async function execIn(
  engine: DockerEngine,
  container: string,
  command: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): Promise<ExecResult> {
  return engine.ask(`run ${command[0] ?? ''} in container ${container}`, async (docker) => {
    const exec = await docker.getContainer(container).exec({
      Cmd: [...command],
      Env: assignments(environment),
      AttachStdout: true,
      AttachStderr: true,
    });
    const output = await buffer(await exec.start({}));
    return { exitCode: await waitForExitCode(exec), output: demultiplex(output) };
  });
}

/** Splits a stream from a container into standard output and standard error. Both end when the stream closes. */
export function splitOutputs(
  container: Docker.Container,
  stream: NodeJS.ReadableStream,
): readonly [Readable, Readable] {
  const outputs = [new PassThrough(), new PassThrough()] as const;
  (container.modem as Docker['modem']).demuxStream(stream, ...outputs);
  stream.on('error', () => undefined);
  // dockerode ignores back-pressure when it writes.
  stream.on('data', () => {
    if (outputs.some((output) => output.writableNeedDrain)) stream.pause();
  });
  for (const output of outputs) {
    output.on('drain', () => stream.resume()).on('close', () => stream.resume());
    stream.once('close', () => output.end());
  }
  return outputs;
}

export interface OneShot {
  readonly image: string;
  readonly command: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  /** `none`, or `container:<id>` to share that container's network. */
  readonly network: string;
  readonly labels: Readonly<Record<string, string>>;
}

/** Runs a command in a container of its own, with the capabilities of nodes, and removes the container. */
export async function runOnce(engine: DockerEngine, shot: OneShot): Promise<ExecResult> {
  const container = await Container.make(engine, `a container of ${shot.image}`, {
    Image: shot.image,
    Cmd: [...shot.command],
    Env: assignments(shot.environment ?? {}),
    Labels: { ...shot.labels },
    HostConfig: { NetworkMode: shot.network, CapAdd: CAPABILITIES },
  });
  try {
    await container.start();
    return { exitCode: await container.wait(), output: await container.log() };
  } finally {
    await container.remove();
  }
}

/** The engine may report a command's exit code some time after its output has ended. */
async function waitForExitCode(exec: Docker.Exec): Promise<number> {
  const hasEnded = ({ ExitCode, Running }: Docker.ExecInspectInfo): boolean => ExitCode !== null || !Running;
  const polling = { withinMs: EXIT_CODE_MS_MAX, everyMs: EXIT_CODE_POLL_MS };
  return (await poll(() => exec.inspect(), hasEnded, polling)).ExitCode ?? -1;
}

export function assignments(environment: Readonly<Record<string, string>>): string[] {
  return Object.entries(environment).map(([name, value]) => `${name}=${value}`);
}
