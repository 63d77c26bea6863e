/** A container that the engine has made: its state, and the requests that change it. */
import type { Duplex } from 'node:stream';
import type Docker from 'dockerode';
import type { NodeState } from '../../cluster/cluster.ts';
import { demultiplex, packTexts } from './archive.ts';
import { type DockerEngine, isRefusal } from './engine.ts';
import { STOP_TIMEOUT_S } from './layout.ts';
import { createVolumes } from './volumes.ts';
import { findCgroupLacks } from './cgroups.ts';

const STATE_CHANGE_ATTEMPTS = 5;
const SLOW_REQUEST_MS = 60_000;

type Request<T> = (container: Docker.Container) => Promise<T>;

export class Container {
  readonly id: string;
  readonly #engine: DockerEngine;
  readonly #subject: string;

  /** Does not start the container. */
  static async make(
    engine: DockerEngine,
    subject: string,
    options: Docker.ContainerCreateOptions,
  ): Promise<Container> {
    await createVolumes(engine, options.HostConfig?.Mounts);
    // Without `_query`, the library repeats all options in the URL, secret variables included.
    const request = { ...options, StopTimeout: STOP_TIMEOUT_S, _query: { name: options.name } };
    const { id } = await engine
      .within(SLOW_REQUEST_MS)
      .ask(`make ${subject}`, (docker) => docker.createContainer(request));
    return new Container(engine, id, subject);
  }

  /** @param subject names the container in messages: `node n1` */
  constructor(engine: DockerEngine, id: string, subject: string) {
    this.id = id;
    this.#engine = engine;
    this.#subject = subject;
  }

  /** `verb` completes the sentence "Docker refused to … node n1". */
  ask<T>(verb: string, request: Request<T>, engine = this.#engine): Promise<T> {
    return engine.ask(`${verb} ${this.#subject}`, (docker) => request(docker.getContainer(this.id)));
  }

  /** For requests that move much data, or that queue up in a busy engine. */
  askPatiently<T>(verb: string, request: Request<T>): Promise<T> {
    return this.ask(verb, request, this.#engine.within(SLOW_REQUEST_MS));
  }

  async inspect(): Promise<Docker.ContainerInspectInfo['State']> {
    return (await this.ask('inspect', (container) => container.inspect())).State;
  }

  async state(): Promise<NodeState> {
    const { Status, Paused, Running } = await this.inspect();
    if (Paused || Status === 'paused') return 'paused';
    return Running ? 'running' : 'down';
  }

  async start(): Promise<void> {
    await this.askPatiently('start', (container) => container.start());
  }

  /** Writes texts by absolute path. Works in any state, but not atomically. */
  async putFiles(files: ReadonlyMap<string, string>): Promise<void> {
    await this.ask('write files into', (container) => container.putArchive(packTexts(files), { path: '/' }));
  }

  /** Starts a command for a `Conversation`. Rejects with an EngineError when the container is down or paused. */
  spawn(command: string[], user?: string): Promise<Duplex> {
    return this.ask(`run ${command[0]} in`, async (container) => {
      const streams = { AttachStdin: true, AttachStdout: true, AttachStderr: true };
      const exec = await container.exec({ Cmd: command, User: user, ...streams });
      return exec.start({ hijack: true, stdin: true });
    });
  }

  /** Standard output and standard error of all incarnations. */
  async log(): Promise<string> {
    const streams = { stdout: true, stderr: true };
    return demultiplex(await this.askPatiently('read the log of', (container) => container.logs(streams)));
  }

  /** Returns the exit code. */
  async wait(): Promise<number> {
    const end: unknown = await this.ask('wait for the exit of', (container) => container.wait());
    return (end as { StatusCode: number }).StatusCode;
  }

  /** Sends SIGKILL, also to a paused container. */
  kill(): Promise<void> {
    return this.#changeState('kill', 'down', (container) => container.kill({ signal: 'KILL' }));
  }

  async canPause(): Promise<boolean> {
    return (await findCgroupLacks(this.#engine)) === undefined;
  }

  pause(): Promise<void> {
    return this.#changeState('pause', 'paused', (container) => container.pause());
  }

  resume(): Promise<void> {
    return this.#changeState('resume', 'running', (container) => container.unpause());
  }

  async remove(): Promise<void> {
    await this.ask('remove', (container) => container.remove({ force: true, v: true }));
  }

  /**
   * Engines refuse to change to the state that a container already has, each with another message, so the state is
   * checked after a refusal. They also refuse if the kernel took too long, as when it freezes a busy node. Then a retry
   * helps.
   */
  async #changeState(verb: string, wanted: NodeState, request: Request<unknown>): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      try {
        await this.ask(verb, request);
        return;
      } catch (error) {
        if (!isRefusal(error)) throw error;
        const state = await this.state();
        if (state === wanted) return;
        if (state === 'down' || attempt === STATE_CHANGE_ATTEMPTS) throw error;
      }
    }
  }
}
