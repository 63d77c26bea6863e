/**
 * The steps that the builds of all images share: the base image (image.ts), and the images of external systems. A build
 * takes long, so one process does it while others wait, and all of them report progress.
 */
import { createHash } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { stripVTControlCharacters } from 'node:util';
import type Docker from 'dockerode';
import { HarnessError } from '../../base/errors.ts';
import { formatDuration } from '../../base/time.ts';
import { packTexts } from '../docker/archive.ts';
import { readProxyArguments } from '../docker/config.ts';
import type { DockerEngine } from '../docker/engine.ts';
import { withLock } from './lock.ts';
import { openSession } from './session.ts';

export const BUILD_TIMEOUT_MS = 10 * 60_000;
/** The number of this builder in the engine's API. */
export const BUILDKIT = '2';
const LOCK_TIMEOUT_MS = 15 * 60_000;
const PROGRESS_EVERY_MS = 10_000;

export interface BuildWatch {
  readonly progress: (line: string) => void;
  readonly signal: AbortSignal;
}

export class BuildError extends HarnessError {
  readonly output: string;

  constructor(message: string, output: string) {
    super(message);
    this.output = output;
  }
}

export function hashOf(inputs: readonly unknown[]): string {
  return createHash('sha256').update(JSON.stringify(inputs)).digest('hex').slice(0, 12);
}

/** Runs the work while holding this machine's build lock for the image `name`. `what` names the image in messages. */
export function withBuildLock<T>(
  name: string,
  what: string,
  { progress, signal }: BuildWatch,
  work: () => Promise<T>,
): Promise<T> {
  const onWait = (owner: string): void => progress(`waiting for process ${owner}, which builds ${what}`);
  const path = join(tmpdir(), `${name.replace(':', '-')}.lock`);
  return withLock(path, { timeoutMs: LOCK_TIMEOUT_MS, onWait, signal }, work);
}

/** Reports periodically that the work goes on: `building the base image`. Returns the formatted duration. */
export async function withProgress(
  doing: string,
  { progress }: BuildWatch,
  work: () => Promise<void>,
): Promise<string> {
  const start = performance.now();
  const elapsed = (): string => formatDuration(performance.now() - start);
  const ticker = setInterval(() => progress(`still ${doing}, ${elapsed()}`), PROGRESS_EVERY_MS);
  try {
    await work();
  } finally {
    clearInterval(ticker);
  }
  return elapsed();
}

/** The context of a Dockerfile that copies no files. */
export function packDockerfile(dockerfile: string): Readable {
  return Readable.from([packTexts(new Map([['/Dockerfile', dockerfile]]))]);
}

/** Builds from a tar archive. The engine sets the tag last, and removes the container of a failed step. */
export function buildImage(
  engine: DockerEngine,
  context: Readable,
  options: Docker.ImageBuildOptions & { readonly t: string },
  signal: AbortSignal,
): Promise<void> {
  return engine.within(BUILD_TIMEOUT_MS, signal).ask(`build image ${options.t}`, async (docker) => {
    const isBuildKit = options.version === BUILDKIT;
    const session = isBuildKit ? await openSession(docker, signal) : undefined;
    // BuildKit answers while it reads. A proxy in Go, as in Docker Desktop, then drops the rest of the context, unless
    // the connection is to be closed anyway.
    Object.assign(docker.modem, { headers: { Connection: 'close' } });
    // dockerode would open a session of its own if the version were a string.
    const sessionOptions: object = { ...(session && { session: session.id, version: Number(BUILDKIT) }) };
    const buildargs = { ...readProxyArguments(engine.address), ...options.buildargs };
    const request = { ...options, ...sessionOptions, buildargs, forcerm: true, abortSignal: signal };
    try {
      await waitForProgressEnd(docker, await docker.buildImage(context, request), isBuildKit);
    } finally {
      session?.close();
    }
  });
}

/** dockerode's reader of reports, which also decodes those of BuildKit. Its types lack it. */
interface ProgressFollower {
  followProgress(
    report: NodeJS.ReadableStream,
    done: (error: Error | null, lines: ReportLine[]) => void,
  ): void;
}

interface ReportLine {
  readonly stream?: string;
  readonly errorDetail?: { readonly message?: string };
  /** Engines have deprecated this copy of the message. */
  readonly error?: string;
}

/** Waits for the end of a request that reports its progress. Errors arrive as lines of the report, too. */
export function waitForProgressEnd(
  docker: Docker,
  report: NodeJS.ReadableStream,
  isBuildKit = false,
): Promise<void> {
  return new Promise((resolve, reject) => {
    (docker as Docker & ProgressFollower).followProgress(report, (error, lines) => {
      const failure =
        error?.message ?? lines.map((line) => line.errorDetail?.message ?? line.error).find(Boolean);
      const output = lines
        .map(({ stream = '' }) => (isBuildKit ? decodeStepOutput(stream) : stream))
        .join('');
      if (failure === undefined) resolve();
      else reject(new BuildError(failure.trim(), stripVTControlCharacters(output)));
    });
  });
}

/** dockerode leaves what BuildKit's steps print in base64. Its other lines only tell which step runs. */
function decodeStepOutput(line: string): string {
  return /^[\w+/]+=*\n$/.test(line) ? Buffer.from(line, 'base64').toString() : '';
}
