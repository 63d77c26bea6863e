/**
 * Starts and watches the user's container in a pod. Each incarnation is followed from before its start to its exit, so
 * that no output is lost and no exit goes unnoticed.
 *
 * The harness implements `restart` itself. The engine's own policy would start the container unwatched, and would race
 * with the kills and pauses of the nemesis. A restart does not excuse the crash before it.
 */
import { once } from 'node:events';
import { type Duplex, PassThrough, type Readable } from 'node:stream';
import { promisify } from 'node:util';
import type Docker from 'dockerode';
import type { NodeState } from '../../cluster/cluster.ts';
import type { Container } from '../../platform/docker/container.ts';
import { letIdle } from '../../platform/docker/conversation.ts';
import { splitOutputs } from '../../platform/docker/exec.ts';
import { describeExit, stateAfterFailure } from '../../platform/docker/container-state.ts';
import { oneAtATime, settledWithin } from '../../base/settle.ts';
import { sleep } from '../../base/time.ts';
import type { AssertionSource } from '../assertions/reader.ts';
import type { OutputLog } from '../output-log.ts';
import type { ContainerSpec, PodSpec } from './spec.ts';

/** The delay before a restart. Without it, a crash loop would take all of the engine's time. */
const RESTART_MS = 500;
/** Timeout for the last output of a program that has exited. */
const DRAIN_MS = 10_000;

export interface ProgramOptions {
  readonly log: OutputLog;
  readonly restart: ContainerSpec['restart'];
  readonly tty: boolean;
  readonly onStart: () => void;
  /** Whether the program may be a job, which ends with exit code 0. */
  readonly mayComplete: boolean;
  readonly ifCompleted?: PodSpec['ifCompleted'];
  /** Called once at each exit. Returns the fault that explains the exit, if there is one. */
  readonly causeOfExit: () => string | undefined;
  /** The fault on another pod that explains an exit, if `restart` brings the program back. */
  readonly causeOfRestart: () => string | undefined;
  /** Where the program's assertions are read. `isPolled` is false if each read is costly. */
  readonly assertions?: { readonly source: AssertionSource; readonly isPolled: boolean } | undefined;
  readonly stopped: AbortSignal;
}

export class Program {
  readonly container: Container;
  /** The latest exit that was neither a job's success nor explained by a fault. `atMs` is by `performance.now`. */
  crash: { readonly ending: string; readonly atMs: number; readonly comesBack: boolean } | undefined;
  readonly #options: ProgramOptions;
  readonly #serially = oneAtATime();
  /** Resolves when the latest incarnation has exited, and its exit is in the log. */
  #incarnation: Promise<void> = Promise.resolve();
  #isKilled = false;
  #hasFatalFault = false;
  #isRestartDue = false;

  constructor(container: Container, options: ProgramOptions) {
    this.container = container;
    this.#options = options;
  }

  /** A program that is about to be started again counts as running. */
  state(): Promise<NodeState> {
    return this.#serially(async () => {
      const state = await this.#settledState();
      return this.#isRestartDue ? 'running' : state;
    });
  }

  /** Does nothing unless the program is down. Two faults may ask for the same start. */
  start(): Promise<void> {
    return this.#serially(async () => {
      if ((await this.#settledState()) === 'down') await this.#startAndFollow();
    });
  }

  /** Watches a container that is already running, and logs its output from the beginning. */
  adopt(): Promise<void> {
    return this.#serially(() => this.#startAndFollow({ isRunning: true }));
  }

  kill(): Promise<void> {
    return this.#serially(async () => {
      // An exit that came before the kill must be logged as the program's own.
      await this.#settledState();
      this.#isKilled = true;
      this.#isRestartDue = false;
      await this.container.kill();
      await settledWithin(this.#incarnation, DRAIN_MS);
    });
  }

  /** Sends the container's stop signal, and kills it if it still runs after `graceMs`. */
  async terminate(graceMs: number): Promise<void> {
    await this.#serially(async () => {
      if ((await this.#settledState()) !== 'running') return;
      const { Config } = await this.container.ask('inspect', (container) => container.inspect());
      const { StopSignal: signal } = Config as { StopSignal?: string };
      this.#isKilled = true;
      await this.container
        .ask('signal', (container) => container.kill({ signal: signal ?? 'SIGTERM' }))
        .catch((error: unknown) => stateAfterFailure(error, 'running', () => this.container.state()));
      await settledWithin(this.#incarnation, graceMs);
    });
    await this.kill();
  }

  /** Runs a fatal fault, which resolves once the program is down. As after a kill, `restart` does not apply. */
  async dieOf(fault: () => Promise<void>): Promise<void> {
    this.#hasFatalFault = true;
    await fault().finally(() => (this.#hasFatalFault = false));
  }

  pause(): Promise<void> {
    return this.#serially(async () => {
      await this.#settledState();
      await this.#restartIfDue();
      await this.container.pause();
    });
  }

  resume(): Promise<void> {
    return this.#serially(() => this.container.resume());
  }

  /** Runs the work while the program is paused, if it can be, so that its files form a consistent snapshot. */
  whileStill(work: () => Promise<void>): Promise<void> {
    return this.#serially(async () => {
      if ((await this.container.state()) !== 'running' || !(await this.container.canPause())) return work();
      try {
        await this.container.pause();
      } catch (error) {
        await stateAfterFailure(error, 'running', () => this.container.state());
        return work();
      }
      await work().finally(() => this.container.resume());
    });
  }

  async ending(): Promise<string> {
    const state = await this.container.inspect();
    const advice = state.ExitCode === 0 ? (this.#options.ifCompleted ?? '') : '';
    return describeExit(state) + advice;
  }

  /** The container's state. If that is `down`, waits until the exit has been handled. */
  async #settledState(): Promise<NodeState> {
    const state = await this.container.state();
    if (state === 'down') await settledWithin(this.#incarnation, DRAIN_MS);
    return state;
  }

  async #restartIfDue(): Promise<void> {
    if (this.#isRestartDue && !this.#options.stopped.aborted) await this.#startAndFollow();
  }

  async #startAndFollow({ isRunning = false } = {}): Promise<void> {
    const { log, tty, assertions, stopped, onStart } = this.#options;
    this.#isKilled = false;
    this.#isRestartDue = false;
    const { drained } = await this.container.ask('follow', (container) =>
      follow(container, log, { tty, includesPastOutput: isRunning }),
    );
    log.started();
    if (!isRunning) await this.container.start();
    if (assertions !== undefined)
      log.assertions.follow(
        (hasExited) => (stopped.aborted ? [] : assertions.source(hasExited)),
        assertions.isPolled,
      );
    this.#incarnation = this.#inBackground(drained.then(() => this.#handleExit()));
    onStart();
  }

  async #handleExit(): Promise<void> {
    const { log, mayComplete, causeOfExit, causeOfRestart, stopped } = this.#options;
    const fault = causeOfExit();
    await log.assertions.read(true);
    if (this.#isKilled || stopped.aborted) return;
    const exitCode = await this.container.wait();
    const ending = await this.ending();
    const comesBack = this.#comesBack(exitCode);
    const cause = fault ?? (comesBack ? causeOfRestart() : undefined);
    if (mayComplete && exitCode === 0) log.ended('info', ending);
    else if (cause !== undefined) log.ended('warn', ending, { cause });
    else {
      this.crash = { ending, atMs: performance.now(), comesBack };
      log.ended('error', ending, comesBack ? { restarted: true } : {});
    }
    if (!comesBack) return;
    this.#isRestartDue = true;
    void this.#inBackground(
      sleep(RESTART_MS, stopped).then(() => this.#serially(() => this.#restartIfDue())),
    );
  }

  #comesBack(exitCode: number): boolean {
    const { restart } = this.#options;
    if (this.#isKilled || this.#hasFatalFault) return false;
    return restart === 'always' || (restart === 'on-failure' && exitCode !== 0);
  }

  /** No caller waits for this work, so the log keeps its failure until the end of the run. */
  #inBackground(work: Promise<void>): Promise<void> {
    const { log, stopped } = this.#options;
    return work.catch((error: unknown) => {
      if (!stopped.aborted) log.fail(error);
    });
  }
}

/** Logs the container's output until its next exit. `drained` resolves when all of that output is in the log. */
async function follow(
  container: Docker.Container,
  log: OutputLog,
  { tty, includesPastOutput }: { tty: boolean; includesPastOutput: boolean },
): Promise<{ drained: Promise<unknown> }> {
  // dockerode's `attach` repeats its options in the body, which Podman passes on as the program's input.
  const { modem } = container as { modem: Docker['modem'] };
  const path = `/containers/${container.id}/attach?`;
  const options = { stream: true, logs: includesPastOutput, stdout: true, stderr: true };
  const request = { method: 'POST', path, options, hijack: true, file: Buffer.alloc(0), statusCodes: {} };
  const stream = (await promisify(modem.dial.bind(modem))(request)) as Duplex;
  letIdle(stream);
  const outputs = tty ? [readTerminal(stream)] : splitOutputs(container, stream);
  for (const output of outputs) log.follow(output);
  return { drained: Promise.all(outputs.map((output) => once(output, 'close'))) };
}

/** A terminal has one output, which the engine sends without frames. */
function readTerminal(stream: NodeJS.ReadableStream): Readable {
  const output = new PassThrough();
  stream.on('error', () => undefined).once('close', () => output.end());
  return stream.pipe(output);
}
