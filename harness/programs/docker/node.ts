/**
 * One node of a docker cluster: its container, from the launch to the last log line. All actions on a node run one
 * after another, so that a restart and a cut that arrive together cannot overtake each other.
 */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { HarnessError, messageOf } from '../../base/errors.ts';
import { sleep } from '../../base/time.ts';
import type { NodeState } from '../../cluster/cluster.ts';
import { findMistakeInLog, lastLines } from '../../cluster/not-started.ts';
import { silentExitLine } from '../silent-exit.ts';
import { oneAtATime, settledWithin } from '../../base/settle.ts';
import { hideInLines } from '../../base/secrets/hide.ts';
import { unpackLive } from '../../platform/docker/archive.ts';
import { Container } from '../../platform/docker/container.ts';
import { DESCRIPTOR_SCRIPTS } from '../../platform/descriptors.ts';
import { execIn } from '../../platform/docker/exec.ts';
import { diedOfMemory, describeExit, stateAfterFailure } from '../../platform/docker/container-state.ts';
import {
  CLIENT_PORT,
  DATA_DIRECTORY,
  NETWORK_PATH,
  FAULT_STATE_PATH,
  PID_PATH,
} from '../../platform/docker/layout.ts';
import type { NetworkWork } from './links.ts';
import { createCpuLimits, setLimits } from '../../platform/docker/quota.ts';
import { isPortConflict, onFreePorts } from '../../platform/docker/reach.ts';
import { NodeNetwork, type NodeNetworkOptions } from './node-network.ts';
import { readWholeLog } from './whole-log.ts';

const READY_TIMEOUT_MS = 30_000;
const READY_POLL_MS = 50;
const READY_RESPONSE_MS = 1000;
/** Inspecting the container costs more than a request to the node, so it happens less often. */
const POLLS_PER_INSPECTION = 5;
const CREATE_TIMEOUT_MS = 5000;
const PORT_ATTEMPTS = 5;
const PORT_RETRY_MS = 300;
const LOG_LINES_SHOWN = 8;

export interface DockerNodeOptions extends NodeNetworkOptions {
  readonly ip: string;
  readonly memoryMiB: number;
  /** Other files for the node's nth incarnation, from 1: text by absolute path. */
  readonly files: (incarnation: number) => ReadonlyMap<string, string>;
  readonly isReady: (timeoutMs: number) => Promise<boolean>;
}

export class DockerNode {
  readonly #options: DockerNodeOptions;
  readonly #network: NodeNetwork;
  container: Container | undefined;
  #hostPort: number | undefined;
  #incarnation = 0;
  isPaused = false;
  #wasKilled = false;
  /** Lines for the end of the log. Nothing can write to the log of a container that is down. */
  #silentExits = '';
  #restarts = 0;
  #processorShare = 1;
  /** Applied at each start and resume. `limit` stays set until it is lifted, and `restore` runs once. */
  #descriptorChange: keyof typeof DESCRIPTOR_SCRIPTS | undefined;
  /** The files as they are in the container, by path. */
  #written = new Map<string, string>();
  readonly #serially = oneAtATime();

  constructor(options: DockerNodeOptions) {
    this.#options = options;
    this.#network = new NodeNetwork(this, options);
  }

  /** The address of the client port; known after `launch`. */
  get endpoint(): string {
    return `http://${this.#options.infra.published.reachedAt}:${this.#hostPort ?? 0}`;
  }

  /** Creates and starts the container, and resolves when the node responds. */
  launch(signal: AbortSignal): Promise<void> {
    return this.#serially(() => this.#launch(signal));
  }

  /** A spare's container is made at its first start. */
  get unreachableReason(): string | undefined {
    return this.container === undefined ? `${this.#options.id} was not started yet` : undefined;
  }

  async state(): Promise<NodeState> {
    return (await this.container?.state()) ?? 'down';
  }

  /** Call it after a fault has used up the node's memory. */
  async diedOfMemory(): Promise<boolean> {
    return diedOfMemory(await this.#requiredContainer.inspect());
  }

  /** Sends SIGKILL, also to a paused node. */
  kill(): Promise<void> {
    return this.#serially(async () => {
      await this.#requiredContainer.kill();
      this.#wasKilled = true;
      this.isPaused = false;
    });
  }

  /**
   * Restarts the node on its old disk, or starts a spare for the first time; resolves when it responds. The network
   * rules in force apply before its program runs.
   *
   * A node counts as down while the engine starts it, so a second fault may ask for a restart meanwhile. Both then
   * share one start, unless the second one asks for a version of the program.
   */
  restart(signal: AbortSignal, version?: string): Promise<void> {
    const restartsBefore = this.#restarts;
    return this.#serially(async () => {
      const isShared = version === undefined && this.#restarts > restartsBefore;
      if (isShared && (await this.state()) !== 'down') return;
      if (this.container !== undefined) {
        if (!this.#wasKilled) await this.#recordExit();
        await this.#putFiles(this.#beginIncarnation());
        await this.#startOnSamePort();
        this.#wasKilled = false;
        this.isPaused = false;
        await Promise.all([this.#network.afterStart(), this.#waitUntilReady(signal)]);
      } else {
        await this.#launch(signal);
        await this.#applyCpuLimit();
      }
      await this.#applyDescriptors();
      this.#restarts++;
    });
  }

  pause(): Promise<void> {
    return this.#serially(async () => {
      await this.#requiredContainer.pause();
      this.isPaused = true;
    });
  }

  resume(): Promise<void> {
    return this.#serially(async () => {
      await this.#requiredContainer.resume();
      this.isPaused = false;
      await this.#network.afterResume();
      await this.#applyDescriptors();
    });
  }

  /** Limits the node to this share of a processor, also after restarts; 1: no limit. */
  throttle(share: number): Promise<void> {
    return this.#serially(async () => {
      this.#processorShare = share;
      await this.#applyCpuLimit();
    });
  }

  /** Writes a file atomically: a reader finds the old text or the new one. A spare gets the file at its first start. */
  writeFile(path: string, text: string): Promise<void> {
    return this.#serially(async () => {
      if (this.container === undefined) return;
      const command = ['sh', '-c', `printf %s "$TEXT" > ${path}.new && mv ${path}.new ${path}`];
      const isWritten = await this.#tryRunInside(command, `${path} could not be written`, { TEXT: text });
      if (isWritten) this.#written.set(path, text);
      else await this.#putFiles(new Map([[path, text]]));
    });
  }

  /** Sets or lifts the limit on opening files and connections. A node that is paused or down gets it when it runs. */
  limitDescriptors(limited: boolean): Promise<void> {
    return this.#serially(async () => {
      this.#descriptorChange = limited ? 'limit' : 'restore';
      await this.#applyDescriptors();
    });
  }

  onNetwork<T>(work: NetworkWork<T>): Promise<T> {
    return this.#serially(() => work(this.#network));
  }

  close(): void {
    this.#network.close();
  }

  /** Writes stdout and stderr of all incarnations to `<directory>/node.log`. */
  async collectLog(directory: string): Promise<void> {
    if (this.container === undefined) return;
    await mkdir(directory, { recursive: true });
    const command = ['sh', '-c', 'echo "$LINE" > /proc/1/fd/1'];
    const problem = 'splitbrain could not write an end marker to the container output';
    const { text, doubt } = await readWholeLog({
      write: (LINE) => this.#tryRunInside(command, problem, { LINE }),
      read: () => this.log(),
    });
    await writeFile(join(directory, 'node.log'), hideInLines(text + this.#silentExits));
    if (doubt !== undefined) throw this.#error(`the end of its log may be missing. ${doubt}`);
  }

  /** Copies the node's files to `<directory>/data/`. */
  async collectDisk(directory: string): Promise<void> {
    if (this.container === undefined) return;
    await mkdir(directory, { recursive: true });
    await this.#requiredContainer.askPatiently('copy the files of', async (container) => {
      await unpackLive(() => container.getArchive({ path: DATA_DIRECTORY }), directory);
    });
  }

  #launch(signal: AbortSignal): Promise<void> {
    const { id, infra } = this.#options;
    return onFreePorts(`Node ${id}`, infra.published, 1, ([port]) => this.#launchAt(port, signal));
  }

  async #launchAt(port: number, signal: AbortSignal): Promise<void> {
    const { NodeContainer } = await import('./node-container.ts');
    this.#hostPort = port;
    const { id, infra } = this.#options;
    const created = Promise.withResolvers<undefined>();
    const files = this.#beginIncarnation();
    this.#written = new Map(files);
    const container = new NodeContainer({
      ...this.#options,
      port,
      files,
      onCreated: (containerId) => {
        this.container = new Container(infra.engine, containerId, `node ${id}`);
        created.resolve(undefined);
      },
    });
    const started = container.startOn(infra.engine).catch((error: unknown) => {
      if (isPortConflict(error)) throw error;
      throw this.#error(`Docker could not start its container: ${messageOf(error)}`);
    });
    const failed = new AbortController();
    try {
      // Both conditions are needed: `start` waits for the ports of a container that exited at once, and a port that
      // responds may belong to another program.
      await Promise.all([started, this.#waitUntilReady(AbortSignal.any([signal, failed.signal]))]);
      await this.#network.afterStart();
    } catch (error) {
      failed.abort();
      // Waits until the container exists, because the clean-up would miss one that is still being created.
      await settledWithin(Promise.race([created.promise, started]), CREATE_TIMEOUT_MS);
      if (isPortConflict(error)) await this.#removeContainer();
      throw error;
    }
  }

  /** The kernel's scheduler gives the node this share of each tenth of a second. */
  async #applyCpuLimit(): Promise<void> {
    if (this.container === undefined) return;
    await setLimits(this.#options.id, this.container, createCpuLimits(this.#processorShare));
  }

  async #applyDescriptors(): Promise<void> {
    if (this.#descriptorChange === undefined || this.container === undefined) return;
    const script = `read -r pid < ${PID_PATH}\n${DESCRIPTOR_SCRIPTS[this.#descriptorChange]}`;
    const command = ['sh', '-e', '-c', script];
    if (!(await this.#tryRunInside(command, 'its limit of open files could not be changed'))) return;
    if (this.#descriptorChange === 'restore') this.#descriptorChange = undefined;
  }

  /** Returns the files that the container needs for it. */
  #beginIncarnation(): Map<string, string> {
    const { files } = this.#options;
    return new Map([[NETWORK_PATH, this.#network.prepareNextStart()], ...files(++this.#incarnation)]);
  }

  /** Writes the files that the container does not have yet. Works in any state, but not atomically. */
  async #putFiles(files: ReadonlyMap<string, string>): Promise<void> {
    const changed = new Map([...files].filter(([path, text]) => this.#written.get(path) !== text));
    if (changed.size === 0) return;
    await this.#requiredContainer.putFiles(changed);
    for (const [path, text] of changed) this.#written.set(path, text);
  }

  async #recordExit(): Promise<void> {
    const state = await this.#requiredContainer.inspect();
    if (!state.Running) this.#silentExits += silentExitLine(await this.log(), describeExit(state));
  }

  async #startOnSamePort(): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      try {
        await this.#requiredContainer.start();
        return;
      } catch (error) {
        if (!isPortConflict(error)) throw error;
        if (attempt === PORT_ATTEMPTS) {
          throw this.#error(
            `its port ${this.#hostPort ?? 0} was taken by another process while the node was down; ` +
              'find that process (ss -ltnp)',
          );
        }
        await sleep(PORT_RETRY_MS);
      }
    }
  }

  async #waitUntilReady(signal: AbortSignal): Promise<void> {
    const deadline = performance.now() + READY_TIMEOUT_MS;
    for (let poll = 1; !signal.aborted; poll++) {
      if (await this.#options.isReady(READY_RESPONSE_MS)) return;
      if (poll % POLLS_PER_INSPECTION === 0) await this.#failIfEnded();
      if (performance.now() > deadline) throw await this.#explainTimeout();
      await sleep(READY_POLL_MS, signal);
    }
    throw this.#error('stopped while it was starting');
  }

  async #failIfEnded(): Promise<void> {
    if (this.container === undefined) return;
    const state = await this.#requiredContainer.inspect();
    if (state.Status !== 'exited' && state.Status !== 'dead') return;
    throw this.#error(
      `its program exited with ${describeExit(state)} before it was ready. ${await this.#quoteLog()}`,
    );
  }

  async #explainTimeout(): Promise<HarnessError> {
    const waited = `no response on its client port ${CLIENT_PORT} (${this.endpoint}) in ${READY_TIMEOUT_MS / 1000} s`;
    return this.#error(
      `${waited}. Check that \`start()\` of the node program returns. ${await this.#quoteLog()}`,
    );
  }

  /** The end of the log, for an error message. Throws a UsageError if the first start shows a bug in the program. */
  async #quoteLog(): Promise<string> {
    if (this.container === undefined) return 'Docker did not create the container of the node.';
    const log = await this.log();
    const mistake = this.#incarnation === 1 ? findMistakeInLog(this.#options.id, log) : undefined;
    if (mistake !== undefined) throw mistake;
    const lines = lastLines(log, LOG_LINES_SHOWN);
    return lines === '' ? 'The node logged nothing.' : `The last lines of its log:\n${lines}`;
  }

  /** Returns false if the node is paused or down. Any other failure is a HarnessError that names the `problem`. */
  async #tryRunInside(
    command: readonly string[],
    problem: string,
    environment: Readonly<Record<string, string>> = {},
  ): Promise<boolean> {
    const { engine } = this.#options.infra;
    try {
      const { exitCode, output } = await execIn(engine, this.#requiredContainer.id, command, environment);
      if (exitCode !== 0) throw this.#error(`${problem}: ${output.trim()}`);
      return true;
    } catch (error) {
      // Rethrows the error if the node is running.
      await stateAfterFailure(error, 'running', () => this.state());
      return false;
    }
  }

  async log(): Promise<string> {
    return this.#requiredContainer.log();
  }

  writeFaultFile(text: string): Promise<void> {
    return this.writeFile(FAULT_STATE_PATH, text);
  }

  async #removeContainer(): Promise<void> {
    if (this.container === undefined) return;
    await this.container.remove();
    this.container = undefined;
    // The launch is repeated on another port, as the same incarnation.
    this.#incarnation--;
  }

  get #requiredContainer(): Container {
    if (this.container === undefined) throw this.#error('it was never started');
    return this.container;
  }

  #error(what: string): HarnessError {
    return new HarnessError(`Node ${this.#options.id}: ${what}`);
  }
}
