/** A node in the guest. Its processes are those of its cgroup, so a fault affects all of them, as in a container. */
import { posix } from 'node:path';
import { HarnessError } from '../../base/errors.ts';
import { oneAtATime } from '../../base/settle.ts';
import { Bell } from '../../base/time.ts';
import type { NodeState } from '../../cluster/cluster.ts';
import type { GroupMember } from '../../cluster/node-group.ts';
import type { Simulation } from '../../simulator/application/simulation.ts';
import { SDK_OUTPUT } from '../assertions/file.ts';
import type { OutputLog } from '../output-log.ts';
import { HOLD_MS } from '../power.ts';
import { GuestDisk } from './disk.ts';
import { EPOLL, NO_HANG, SIGNALS, packInts } from './guest/linux.ts';
import type { NodePlace } from './inspect/scripts.ts';
import { NodeMoments } from './moments/moments.ts';
import type { HeldSync } from './guest/syncs.ts';
import { ProgramOutput, SDK_FILE } from './output.ts';
import { type Command, type NodeContext, startProcess } from './process.ts';
import { NodeRoot, type RootPlan } from './root.ts';

const POLL_MS = 1;
/** A process dies or freezes when it leaves the kernel, which takes a moment. */
const SETTLE_MS = 10_000;
/** A sync that the host has released needs at most this long in the kernel. */
const SYNC_MS = 5;

/** What a node runs. An upgrade or a change of members replaces it. */
export interface Installation extends Pick<RootPlan, 'image' | 'data'> {
  readonly command: Command;
  /** By absolute path. */
  readonly files: Readonly<Record<string, string | Uint8Array>>;
  readonly stopSignal: NodeJS.Signals;
}

export interface NodePlan extends NodeContext, Pick<RootPlan, 'mountWindow' | 'hosts'> {
  readonly log: OutputLog;
  readonly simulation: Simulation;
}

/** One start of the program. */
interface Incarnation {
  readonly pid: number;
  /** Rings when all processes are gone. */
  readonly ended: Bell;
  /** Whether the harness has asked for the end. */
  isExitExpected: boolean;
  /** Whether it has met its crash point. It then counts as down, so that no other fault begins to act on it. */
  hasCrashed?: boolean;
}

export class GuestNode implements GroupMember {
  readonly disk: GuestDisk;
  readonly moments: NodeMoments;
  /** How the program last exited. */
  ending = '';
  /** Power cuts, and all else that needs the disk, go one after another. */
  readonly inTurn = oneAtATime();
  readonly #plan: NodePlan;
  #installation: Installation;
  #root: NodeRoot;
  #installs = 0;
  #incarnation: Incarnation | undefined;
  #isPaused = false;

  constructor(plan: NodePlan, installation: Installation) {
    this.#plan = plan;
    this.disk = new GuestDisk(plan.guest, plan.files, plan.slot);
    this.#installation = installation;
    this.#root = this.#createRoot();
    this.moments = new NodeMoments(plan, plan.simulation, this.disk.data, {
      freeze: () => this.#freeze(),
      isPaused: () => this.#isPaused,
      die: (byPowerFailure) => this.#crashNow(byPowerFailure),
    });
  }

  /** Returns false if the sync is that of another node. */
  takeSync(sync: HeldSync): boolean {
    const path = this.#root.findInside(sync.path);
    if (path === undefined) return false;
    const file = posix.relative(this.#installation.data, path) || '.';
    this.moments
      .sync(sync, file.startsWith('..') ? path : file)
      .catch((error: unknown) => this.#plan.log.fail(error));
    return true;
  }

  state(): NodeState {
    if (this.#incarnation === undefined || this.#incarnation.hasCrashed === true) return 'down';
    return this.#isPaused ? 'paused' : 'running';
  }

  /** The node must be down. Its data stays. */
  reinstall(installation: Installation): void {
    this.#root.detachDisk();
    this.#installation = installation;
    this.#root = this.#createRoot();
  }

  start(): void {
    const { id, guest, files, log } = this.#plan;
    if (this.#incarnation !== undefined)
      throw new HarnessError(`cannot restart ${id}: the node is ${this.state()}, and must be down`);
    const { command } = this.#installation;
    const env = { ...this.place.env, [SDK_OUTPUT]: SDK_FILE };
    log.started();
    this.moments.begin();
    const output = new ProgramOutput(guest, files, this.#root, log);
    const started = startProcess(this.#plan, this.#root, { ...command, env });
    output.follow(started.output);
    const incarnation = { pid: started.pid, ended: new Bell(), isExitExpected: false };
    this.#incarnation = incarnation;
    const exit = guest.watch(guest.call('pidfd_open', incarnation.pid, 0), EPOLL.in, () => {
      exit.close();
      this.#cleanUpAfterExit(incarnation, output).catch((error: unknown) => log.fail(error));
    });
  }

  async kill(): Promise<void> {
    const incarnation = this.#incarnation;
    if (incarnation === undefined) return;
    incarnation.isExitExpected = true;
    this.moments.end();
    this.#writeControl('kill', 1);
    await this.#plan.simulation.time.sleep(SETTLE_MS, incarnation.ended);
    if (!incarnation.ended.aborted)
      throw this.#plan.guest.failure ?? new HarnessError(`${this.#plan.id} does not die`);
  }

  async terminate(graceMs: number): Promise<void> {
    const incarnation = this.#incarnation;
    if (incarnation === undefined) return;
    incarnation.isExitExpected = true;
    this.resume();
    this.#plan.guest.tryCall('kill', incarnation.pid, SIGNALS[this.#installation.stopSignal]);
    await this.#plan.simulation.time.sleep(graceMs, incarnation.ended);
    if (!incarnation.ended.aborted) await this.kill();
  }

  async pause(): Promise<void> {
    if (this.#incarnation === undefined)
      throw new HarnessError(`${this.#plan.id} is down: it cannot be paused`);
    this.#isPaused = true;
    this.#writeControl('freeze', 1);
    await this.#awaitFrozen(() => !this.#isPaused);
  }

  resume(): void {
    if (this.#isPaused) this.#writeControl('freeze', 0);
    this.#isPaused = false;
  }

  /** Call at the end of a run. The node stays paused, or it could remove a file in the middle of the copy. */
  copyData(to: string): void {
    const { data, files } = this.#installation;
    // The files that the target has supplied are left out, because they may contain secrets.
    const suppliedFiles = Object.keys(files).map((path) =>
      posix.join(this.disk.data, posix.relative(data, path)),
    );
    this.#writeControl('freeze', 1);
    this.disk.copyOut(to, suppliedFiles);
  }

  /** What a shell needs to enter the node (inspect/). */
  get place(): NodePlace {
    const { data, command } = this.#installation;
    const env = { HOME: this.#root.account.home, HOSTNAME: this.#plan.id, ...command.env };
    return { id: this.#plan.id, slot: this.#plan.slot, root: this.#root.path, data, env };
  }

  /** @param kill kills the node, and tells the cluster */
  cutPower(kill: () => Promise<void>): Promise<void> {
    return this.inTurn(async () => {
      this.moments.end();
      this.disk.holdWrites();
      await this.#plan.simulation.time.sleep(HOLD_MS);
      await this.#killAndLoseWrites(kill);
    });
  }

  async #killAndLoseWrites(kill: () => Promise<void>): Promise<void> {
    // A process that is being killed cannot act on the errors of its writes.
    const dying = kill();
    this.disk.dropWrites();
    await dying;
    this.#root.detachDisk();
    this.disk.powerOn();
    this.#root.attachDisk();
  }

  /** The program runs no further instruction, but the kernel finishes the call that it is in. */
  #crashNow(byPowerFailure: boolean): Promise<void> {
    const incarnation = this.#incarnation;
    if (incarnation === undefined) return Promise.resolve();
    incarnation.hasCrashed = true;
    if (!byPowerFailure) {
      const dying = this.kill();
      return this.inTurn(() => dying);
    }
    this.#freeze();
    return this.inTurn(async () => {
      // While another thread waits in a sync, nothing shows when the node's last call has ended.
      if (this.moments.rules.waitingSyncs > 0) await this.#plan.simulation.time.sleep(SYNC_MS);
      await this.#awaitFrozen(() => this.#incarnation !== incarnation);
      if (this.#incarnation !== incarnation) return;
      this.moments.end();
      this.disk.holdWrites();
      await this.#killAndLoseWrites(() => this.kill());
    });
  }

  /** Returns a function that thaws the node, unless it has been paused or restarted meanwhile. */
  #freeze(): () => void {
    const incarnation = this.#incarnation;
    this.#writeControl('freeze', 1);
    return () => {
      if (this.#incarnation === incarnation && !this.#isPaused) this.#writeControl('freeze', 0);
    };
  }

  /** A thread that waits in a sync freezes only afterwards, but runs nothing until then. */
  #awaitFrozen(isCancelled: () => boolean): Promise<void> {
    return this.#awaitCgroup(
      () => isCancelled() || this.moments.rules.waitingSyncs > 0 || this.#cgroupIs('frozen'),
    );
  }

  #createRoot(): NodeRoot {
    const { guest, files, slot } = this.#plan;
    const directory = `/run/roots/${slot.number}-${this.#installs++}`;
    const rootPlan = { ...this.#plan, ...this.#installation, directory, disk: this.disk };
    const root = new NodeRoot(guest, files, rootPlan);
    root.writeFiles(this.#installation.files);
    return root;
  }

  /** The first process has exited. As in a container, the others die with it. */
  async #cleanUpAfterExit(incarnation: Incarnation, output: ProgramOutput): Promise<void> {
    const { guest, log } = this.#plan;
    const { isExitExpected } = incarnation;
    const status = packInts(0);
    guest.call('wait4', incarnation.pid, status, NO_HANG);
    this.#writeControl('kill', 1);
    await this.#awaitCgroup(() => !this.#cgroupIs('populated'));
    // The agent is the first process of the guest, and so inherits the orphans.
    while (guest.tryCall('wait4', -incarnation.pid, 0, NO_HANG) > 0);
    this.#isPaused = false;
    this.#writeControl('freeze', 0);
    this.moments.end();
    output.close();
    this.ending = describeStatus(status.readInt32LE());
    if (!isExitExpected) log.ended('error', this.ending);
    this.#incarnation = undefined;
    incarnation.ended.ring();
  }

  #writeControl(name: 'kill' | 'freeze', value: number): void {
    this.#plan.files.write(`${this.#plan.slot.cgroup}/cgroup.${name}`, String(value));
  }

  #cgroupIs(name: 'frozen' | 'populated'): boolean {
    return this.#plan.files.readText(`${this.#plan.slot.cgroup}/cgroup.events`).includes(`${name} 1`);
  }

  async #awaitCgroup(isDone: () => boolean): Promise<void> {
    for (let waitedMs = 0; !isDone(); waitedMs += POLL_MS) {
      if (waitedMs >= SETTLE_MS)
        throw new HarnessError(`a process of ${this.#plan.id} is stuck in the kernel`);
      await this.#plan.simulation.time.sleep(POLL_MS);
    }
  }
}

/** @param status from `wait4` */
function describeStatus(status: number): string {
  const signal = status & 0x7f;
  if (signal === 0) return `exit code ${status >> 8}`;
  return Object.entries(SIGNALS).find(([, number]) => number === signal)?.[0] ?? `signal ${signal}`;
}
