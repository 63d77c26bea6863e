/**
 * One incarnation of a simulated node, and the `NodeContext` that its program gets. The promise continuations of a dead
 * incarnation still run, because code cannot be stopped as a process can. All their actions go through this file, which
 * ignores them: no message leaves, no byte is written, and no timer fires.
 */
import { messageOf } from '../base/errors.ts';
import { received, textBytes, textBytesAtMost, type Json, type JsonObject } from '../base/json.ts';
import type { RarePaths } from '../node/assertions.ts';
import { FailPoints } from '../node/fail-points.ts';
import { REQUEST_BYTES_MAX } from '../node/network/frames.ts';
import { HeardProbes } from '../node/network/heard-probes.ts';
import { createEntryLog } from '../node/log.ts';
import type { Moments } from '../node/moments.ts';
import {
  Refusal,
  type MessageHandler,
  type NodeClock,
  type NodeContext,
  type NodeDisk,
  type NodeId,
  type NodeLog,
  type NodeProgram,
  type NodeStatus,
  type RequestHandler,
  type RunningNode,
} from '../node/program.ts';
import { Refused, RequestRouter, encodeAnswer, logThrown, findProgramBug } from '../node/request-router.ts';
import { startProgram, describeSlowStart } from '../node/start.ts';
import type { ArmedCrash } from '../node/fault-state.ts';
import type { Random } from '../base/random.ts';
import type { Reply } from '../cluster/cluster.ts';
import { ProgramHost } from './program-host.ts';
import type { Instantiate } from './instances.ts';
import type { DiskAnswer, SimDisk } from './disk.ts';
import type { Subject } from './event-queue.ts';
import { simulatedFunctions } from './functions.ts';
import { supervisor, type TurnCause } from './guard/supervisor.ts';
import type { Parcel, SimNetwork } from './network.ts';
import type { MomentRandom } from './moment-random.ts';
import { drawMs, type SimSettings } from './options.ts';
import { EVENT, type World } from './world.ts';

/** Most paths are the same in a URL, and this test is cheaper than `encodeURI`. */
const NEEDS_ESCAPES = /[^\w/.-]/;

export interface SimNodePlan {
  readonly id: NodeId;
  readonly peers: readonly NodeId[];
  readonly spares: readonly NodeId[];
  readonly options: JsonObject;
  readonly world: World;
  readonly settings: SimSettings;
  readonly network: SimNetwork;
  readonly rarePaths?: RarePaths | undefined;
}

export interface IncarnationPlan extends SimNodePlan {
  readonly subject: Subject;
  readonly disk: SimDisk;
  readonly moments: Moments;
  /** The program's random stream. Each incarnation has its own, or a restarted node would repeat its draws. */
  readonly random: Random;
  readonly timerRandom: MomentRandom;
  send(to: NodeId, parcel: Parcel): void;
  die(crash: ArmedCrash): void;
  processorShare(): number;
  wall(): number;
  write(entry: JsonObject): void;
  /** Whether an event of this node is running. If the program acts at any other time, the action is refused. */
  isInOwnEvent(): boolean;
  /** Schedules the program's code on the node's event loop: later if the node is paused, never if it is down. */
  perform(cause: 'timer' | 'io', run: () => void): void;
}

export class Incarnation {
  readonly log: NodeLog;
  readonly host: ProgramHost;
  readonly #plan: IncarnationPlan;
  readonly #heardProbes = new HeardProbes();
  readonly #router: RequestRouter;
  readonly #clock: NodeClock;
  readonly #disk: NodeDisk;
  readonly #failPoints = new FailPoints((crash) => this.#dieAt(crash));
  #messageHandler: MessageHandler | undefined;
  #program: NodeProgram | undefined;
  #running: RunningNode | undefined;
  #ended = false;

  constructor(plan: IncarnationPlan, number: number) {
    this.#plan = plan;
    // As in a real process, monotonic times from before a restart are useless.
    this.#clock = { wall: () => plan.wall(), monotonic: () => this.host.monotonic() };
    this.#disk = this.#createDisk();
    this.host = this.#createHost();
    this.log = createEntryLog(plan.id, this.#clock, (entry) => {
      if (!this.#ended) plan.write(entry);
    });
    this.#router = new RequestRouter({
      id: plan.id,
      identity: { life: number },
      network: {
        probe: (to, nonce) => this.#send(to, { probe: nonce }),
        heard: (nonce) => this.#heardProbes.find(nonce),
        connections: () => plan.network.connections(plan.id),
        hangUp: (to) => plan.network.hangUp(plan.id, to),
      },
      clock: this.#clock,
      disk: this.#disk,
      probeHandlers: this.#createProbeHandlers(),
    });
  }

  async start(instantiate: Instantiate): Promise<void> {
    const { moments } = this.#plan;
    // A needless await would change the order of events, and with it the run of every seed.
    let program = instantiate(this.host, this.log);
    if (program instanceof Promise) program = await program;
    // A real node runs its functions in another thread, which loads the modules again.
    let functionsProgram = program.functions === undefined ? program : instantiate(this.host, this.log);
    if (functionsProgram instanceof Promise) functionsProgram = await functionsProgram;
    this.host.isLoading = false;
    this.#program = program;
    const context = moments.watch(this.#createContext(functionsProgram.functions));
    const running = await this.#callProgram({ what: 'start' }, startProgram, program, context);
    moments.started(running);
    this.#running = running;
    this.#router.started(running);
    this.log.info('started');
  }

  get whyUnstarted(): string {
    return this.#program === undefined
      ? 'a top-level await of its modules has not ended'
      : describeSlowStart(this.#program);
  }

  get status(): NodeStatus | undefined {
    return this.#running?.status();
  }

  arm(crash: ArmedCrash | undefined): void {
    this.#failPoints.arm(crash);
  }

  end(): void {
    this.#ended = true;
    this.host.end();
  }

  deliver(from: NodeId, parcel: Parcel): void {
    if ('probe' in parcel) this.#heardProbes.remember(parcel.probe, from);
    else if (supervisor === undefined) this.#messageHandler?.(from, parcel.message, parcel.bytes);
    else if (this.#messageHandler !== undefined) {
      const { message, bytes } = parcel;
      this.#callProgram({ what: 'message', from, message }, this.#messageHandler, from, message, bytes);
    }
  }

  /** Calls the program, through the debugger if any. Hot paths check `supervisor` first, to save building `cause`. */
  #callProgram<Given extends unknown[], T>(
    cause: TurnCause,
    code: (...given: Given) => T,
    ...given: Given
  ): T {
    return supervisor === undefined
      ? code(...given)
      : supervisor.turn(this.#plan, cause, () => code(...given));
  }

  /** Answers a client's request. Never rejects. */
  async answer(path: string, body: JsonObject): Promise<Reply> {
    try {
      const handler = this.#router.find(NEEDS_ESCAPES.test(path) ? encodeURI(path) : path);
      // The upper bound is much cheaper to compute than the exact size.
      if (textBytesAtMost(body) > REQUEST_BYTES_MAX && textBytes(body) > REQUEST_BYTES_MAX)
        throw new Refused(413, `the body exceeds ${REQUEST_BYTES_MAX} bytes`);
      const answer =
        supervisor === undefined || this.#router.isProbe(path)
          ? handler(body)
          : this.#callProgram({ what: 'request', path, body }, handler, body);
      return { kind: 'answer', body: encodeAnswer(path, handler, await answer, received) };
    } catch (error) {
      return this.#toErrorReply(path, error);
    }
  }

  #toErrorReply(path: string, error: unknown): Reply {
    const mistake = findProgramBug(error);
    let reply: Reply;
    if (error instanceof Refusal)
      reply = { kind: 'refused', error: error.message, details: received(error.details) as JsonObject };
    else {
      logThrown(this.log, path, error);
      reply = { kind: 'lost', error: messageOf(error) };
    }
    return mistake === undefined ? reply : { ...reply, mistake };
  }

  #createHost(): ProgramHost {
    const { id, world, random } = this.#plan;
    const perform = (cause: 'timer' | 'io', run: () => void): void =>
      this.#plan.perform(cause, () => this.#runTimer(run));
    return new ProgramHost({ id, world, wall: () => this.#plan.wall(), perform }, random.fork('host'));
  }

  #createContext(functions: NodeProgram['functions']): NodeContext {
    const { id, peers, spares, options, random } = this.#plan;
    return {
      id,
      peers: [...peers],
      spares: [...spares],
      options: received(options) as JsonObject,
      random,
      log: this.log,
      clock: this.#clock,
      timers: { after: (ms, run) => this.#after(ms, run) },
      network: {
        send: (to, message, bytes) => this.#send(to, bytes === undefined ? { message } : { message, bytes }),
        receive: (handler) => {
          this.#messageHandler = handler;
        },
      },
      disk: this.#disk,
      clients: { serve: (handlers) => this.#router.serve(handlers) },
      ...(functions && {
        functions: simulatedFunctions(functions, (cpuMs, then) => this.#spendCpu(cpuMs, then)),
      }),
      failPoint: (name) => {
        if (this.#canAct()) this.#failPoints.pass(name);
      },
    };
  }

  /** The probe handlers that real nodes have too (harness/node/faults.ts). */
  #createProbeHandlers(): Readonly<Record<string, RequestHandler>> {
    return {
      '_/points': () => this.#failPoints.passes,
      '_/descriptors': (): Json =>
        this.#plan.disk.isOutOfDescriptors
          ? { opened: false, error: 'EMFILE: too many open files' }
          : { opened: true },
      '_/processor': ({ cpuMs = 100 }) => this.#probeCpu(Number(cpuMs)),
    };
  }

  /** Calls `then` after the virtual time that `cpuMs` of computing takes at the node's share of a processor. */
  #spendCpu(cpuMs: number, then: () => void): void {
    this.#after(cpuMs / this.#plan.processorShare(), then);
  }

  #probeCpu(cpuMs: number): Promise<Json> {
    const begun = this.host.monotonic();
    return new Promise((resolve) => {
      this.#spendCpu(cpuMs, () => resolve({ cpuMs, ms: this.host.monotonic() - begun }));
    });
  }

  /** Kills the node, and throws to unwind the program's running code. */
  #dieAt(crash: ArmedCrash): never {
    this.#plan.die(crash);
    throw new Error(`the node died at ${crash.name}`);
  }

  #canAct(): boolean {
    return !this.#ended && this.#plan.isInOwnEvent();
  }

  #send(to: NodeId, parcel: Parcel): void {
    if (this.#canAct()) this.#plan.send(to, parcel);
  }

  #after(ms: number, run: () => void): () => void {
    const { world, subject, settings, timerRandom } = this.#plan;
    let isActive = this.#canAct();
    if (!isActive) return () => undefined;
    const fire = (): void => {
      if (isActive) this.#runTimer(run);
    };
    const due = (): void => {
      if (!this.#ended) this.#plan.perform('timer', fire);
    };
    const delayMs = Math.max(ms, 0) + drawMs(settings.timerLatenessMs, timerRandom.here());
    const event = world.after(delayMs, EVENT.timer, due, subject);
    return () => {
      isActive = false;
      world.cancel(event);
    };
  }

  #runTimer(run: () => void): void {
    const { id, world } = this.#plan;
    if (world.observer !== undefined) world.note({ time: world.now, what: 'timer', node: id });
    if (supervisor === undefined) run();
    else this.#callProgram({ what: 'timer' }, run);
  }

  #createDisk(): NodeDisk {
    const { disk } = this.#plan;
    return {
      read: (name, range) => this.#requestDisk((answer) => disk.file(name).read(answer, range)),
      append: (name, bytes) => {
        if (this.#canAct()) disk.file(name).append(bytes);
      },
      sync: async (name) => {
        await this.#requestDisk((answer) => disk.file(name).sync(answer));
      },
      replace: async (name, bytes) => {
        await this.#requestDisk((answer) => disk.file(name).replace(bytes, answer));
      },
      remove: async (name) => {
        await this.#requestDisk((answer) => disk.file(name).remove(answer));
      },
    };
  }

  /** Starts a disk operation. Its answer is an event of this node, and never reaches a dead incarnation. */
  #requestDisk(request: (answer: DiskAnswer) => void): Promise<Uint8Array | undefined> {
    return new Promise((resolve, reject) => {
      if (!this.#canAct()) return;
      request((error, bytes) => {
        const settle = (): void => (error === undefined ? resolve(bytes) : reject(error));
        if (supervisor === undefined) this.#plan.perform('io', settle);
        else this.#plan.perform('io', () => this.#callProgram({ what: 'disk' }, settle));
      });
    });
  }
}
