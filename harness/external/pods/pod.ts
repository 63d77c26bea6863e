/** A pod: the user's container, made from its unchanged image, in the network of its holder (holder.ts). */
import { posix } from 'node:path';
import type Docker from 'dockerode';
import { Container } from '../../platform/docker/container.ts';
import type { Infrastructure } from '../../platform/engine-run.ts';
import { EngineError } from '../../platform/docker/engine.ts';
import { assignments, execIn } from '../../platform/docker/exec.ts';
import { labelsFor } from '../../platform/docker/labels.ts';
import { UsageError, messageOf } from '../../base/errors.ts';
import { NANOS_PER_MS, sleep } from '../../base/time.ts';
import { learnConfiguration } from '../../base/secrets/variables.ts';
import { SDK_OUTPUT } from '../assertions/file.ts';
import { locateAssertions, mountAssertions } from './assertions.ts';
import { copyData } from './collect.ts';
import { copyInto, isFile } from './copy.ts';
import { writeContainerFiles } from './files.ts';
import type { Holder } from './holder.ts';
import { listMounts } from './mounts.ts';
import { Program, type ProgramOptions } from './program.ts';
import type { Resources } from './resources/resources.ts';
import type { ContainerSpec, PodSpec } from './spec.ts';

export interface PodPlan extends Omit<ProgramOptions, 'restart' | 'tty' | 'onStart'> {
  readonly infra: Infrastructure;
  readonly spec: PodSpec;
  readonly inside: ContainerSpec;
  /** The name of the user's image in the engine. */
  readonly image: string;
  readonly holder: Holder;
  /** How many containers the pod had before this one. */
  readonly generation?: number;
  readonly additions: ReturnType<Resources['additions']>;
}

/** The engine's default. */
const START_INTERVAL_MS = 5000;

const isLoopback = (ip: string): boolean => ip.startsWith('127.') || ip === '[::1]';

export class Pod {
  readonly plan: PodPlan;
  readonly program: Program;

  /** @param filledVolumes the shared volumes that have their files already; this pod adds its own */
  static async make(plan: PodPlan, filledVolumes: Set<string>): Promise<Pod> {
    const { infra, spec, inside } = plan;
    try {
      const options = describePodContainer(plan);
      const container = await Container.make(infra.engine, `the container of ${spec.id}`, options);
      for (const mount of spec.mounts ?? []) {
        if (mount.type !== 'copy' || filledVolumes.has(mount.name)) continue;
        if (!isFile(mount.source)) filledVolumes.add(mount.name);
        await container.askPatiently(`copy ${mount.source} into`, (made) => copyInto(made, mount));
      }
      await writeContainerFiles(container, inside, spec.data, spec.initialData);
      return new Pod(plan, container);
    } catch (error) {
      throw explainRefusal(error, plan);
    }
  }

  private constructor(plan: PodPlan, container: Container) {
    this.plan = plan;
    const { restart, tty = false } = plan.inside;
    // If the early checks fail to run, the engine's own checks remain.
    const onStart = (): void => void this.#checkEarly().catch(() => undefined);
    this.program = new Program(container, { ...plan, restart, tty, onStart });
  }

  /** Starts the program for the first time. */
  launch(): Promise<void> {
    return this.program.start().catch((error: unknown) => {
      throw explainRefusal(error, this.plan);
    });
  }

  async isListening(): Promise<boolean> {
    const port = this.#firstPort;
    if (port === undefined) return (await this.program.container.state()) === 'running';
    return (await this.plan.holder.listeners(port)).some((ip) => !isLoopback(ip));
  }

  /** The command of the container's health check, which may come from its image. */
  async findHealthcheck(): Promise<string[] | undefined> {
    const { infra, image, inside } = this.plan;
    const { Config } = await infra.engine.ask(`inspect image ${image}`, (docker) =>
      docker.getImage(image).inspect(),
    );
    const { Healthcheck, Shell = ['/bin/sh', '-c'] } = Config as {
      Healthcheck?: { Test?: string[] };
      Shell?: string[];
    };
    const [form, ...words] = inside.healthcheck?.test ?? Healthcheck?.Test ?? [];
    if (form === 'CMD') return words;
    return form === 'CMD-SHELL' ? [...Shell, ...words] : undefined;
  }

  /** Runs the health check once. Returns why it failed, or undefined if it passed. */
  check(command: readonly string[]): Promise<string | undefined> {
    return execIn(this.plan.infra.engine, this.program.container.id, command).then(
      ({ exitCode, output }) => explainFailedCheck(exitCode, output),
      messageOf,
    );
  }

  /** Runs the health check at `startIntervalMs` until it passes, because only newer engines know that setting. */
  async #checkEarly(): Promise<void> {
    const { inside, stopped } = this.plan;
    const { startPeriodMs = 0, startIntervalMs = START_INTERVAL_MS } = inside.healthcheck ?? {};
    const deadline = performance.now() + startPeriodMs;
    const { container } = this.program;
    while (performance.now() < deadline) {
      await sleep(startIntervalMs || START_INTERVAL_MS, stopped);
      if (stopped.aborted) return;
      const { Running, Paused, Health } = await container.inspect();
      if (!Running || Paused || Health?.Status === 'healthy') return;
      const command = await this.findHealthcheck();
      if (command === undefined || (await this.check(command)) === undefined) return;
    }
  }

  /** Why clients cannot reach a program that runs, if the pod shows a reason. */
  async hint(): Promise<string | undefined> {
    const port = this.#firstPort;
    if (port === undefined) return undefined;
    const ips = await this.plan.holder.listeners(port);
    if (ips.length === 0) return `nothing listens on port ${port} in its container`;
    if (ips.every(isLoopback))
      return `it listens only on ${ips[0]}:${port}, which no client or peer can reach; make it listen on 0.0.0.0`;
    const { Health } = await this.program.container.inspect();
    // The log is null before the first check.
    const last = Array.isArray(Health?.Log) ? Health.Log.at(-1) : undefined;
    return last && explainFailedCheck(last.ExitCode, last.Output);
  }

  /** Copies the data directory, without the files that the user has supplied: they may be secret. */
  async collectData(directory: string): Promise<void> {
    const { spec, inside, holder } = this.plan;
    const { data, mounts = [] } = spec;
    if (data === undefined) return;
    const supplied = [...Object.keys(inside.files ?? {}), ...mounts.map(({ target }) => target)];
    const secrets = supplied
      .map((path) => posix.relative(data, path))
      .filter((path) => path !== '' && path.split('/')[0] !== '..');
    await this.program.whileStill(() => copyData(holder.container, directory, secrets));
  }

  get #firstPort(): number | undefined {
    return this.plan.spec.ports.values().next().value;
  }
}

function explainFailedCheck(exitCode: number, output: string): string | undefined {
  if (exitCode === 0) return undefined;
  const tail = output.trim().slice(-200);
  return `its health check exited with code ${exitCode}${tail === '' ? '' : ` (${tail})`}`;
}

function describePodContainer(plan: PodPlan): Docker.ContainerCreateOptions {
  const { runId } = plan.infra;
  const { mounts, env } = plan.additions;
  const withAssertions = plan.assertions && {
    mounts: [...mounts, mountAssertions(runId)],
    env: { ...env, [SDK_OUTPUT]: locateAssertions(plan.spec.id) },
  };
  const options = describeContainer({ ...plan, runId, additions: withAssertions ?? plan.additions });
  return {
    ...options,
    HostConfig: { ...options.HostConfig, NetworkMode: `container:${plan.holder.container.id}` },
  };
}

type ContainerPlan = Pick<PodPlan, 'spec' | 'inside' | 'image' | 'generation'> &
  Partial<Pick<PodPlan, 'additions'>> & { readonly runId: string };

/** Everything about the user's container but its network. */
export function describeContainer(plan: ContainerPlan): Docker.ContainerCreateOptions {
  const { runId, spec, inside, image, additions, generation } = plan;
  learnConfiguration(inside);
  const memory = (inside.memoryMiB ?? 0) * 2 ** 20;
  const { test = [], intervalMs = 0, timeoutMs = 0 } = inside.healthcheck ?? { test: ['NONE'] };
  return {
    name: `splitbrain-${runId}-${spec.id}${generation === undefined ? '' : `.${generation}`}`,
    Image: image,
    // A single empty string tells the engine to clear the entry point of the image.
    Entrypoint: inside.entrypoint?.length === 0 ? [''] : inside.entrypoint?.slice(),
    Cmd: inside.args?.slice(),
    Env: assignments({ ...inside.env, ...additions?.env }),
    User: inside.user,
    StopSignal: inside.stopSignal,
    WorkingDir: inside.workingDirectory,
    Labels: labelsFor(runId, spec.id),
    Tty: inside.tty,
    OpenStdin: inside.stdinOpen,
    // The engine takes each empty value from the image.
    Healthcheck: { Test: [...test], Interval: intervalMs * NANOS_PER_MS, Timeout: timeoutMs * NANOS_PER_MS },
    HostConfig: {
      Memory: memory,
      MemorySwap: memory,
      ...inside.hostConfig,
      Mounts: [...listMounts(spec, runId), ...(additions?.mounts ?? [])],
    },
  };
}

/** The engine's messages for errors in the description of a container, and their remedies. */
const REMEDIES: readonly (readonly [RegExp, string])[] = [
  [
    /exec: ".*?": .*?(?=: unknown|$)/,
    "set `command` to a program that exists in the image and that the image's user can execute",
  ],
  [/no command specified/i, 'the image has no default command, so set `command`'],
  [/unable to find (user|group) [^:]*/, 'set `user` to a user that exists in the image, or to a numeric ID'],
  [/bind source path does not exist.*/, '`volumes` must name paths on the Docker host'],
  [/cannot overwrite .*|(rootfs|volume) is marked read-only/, 'choose another path for the file'],
];

export function explainRefusal(error: unknown, { spec, image }: Pick<PodPlan, 'spec' | 'image'>): unknown {
  if (!(error instanceof EngineError)) return error;
  const refuse = (reason: string): UsageError =>
    new UsageError(`${spec.id} cannot start from the image ${image}: ${reason}`, { cause: error });
  for (const [pattern, remedy] of REMEDIES) {
    const found = pattern.exec(error.reason);
    if (found !== null) return refuse(`${found[0]}; ${remedy}`);
  }
  return error.status === 400 ? refuse(error.reason) : error;
}
