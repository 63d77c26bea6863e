/** A node of a simulated application, as the harness sees it: an instance or a database, with its log and clock. */
import { HarnessError } from '../../base/errors.ts';
import { Bell } from '../../base/time.ts';
import type { ClockSkew, NodeState } from '../../cluster/cluster.ts';
import type { GroupMember } from '../../cluster/node-group.ts';
import type { NodeId } from '../../node/program.ts';
import type { InstanceOptions, SimInstance } from '../../simulator/application/instance.ts';
import type { Simulation } from '../../simulator/application/simulation.ts';
import { WallClock } from '../../simulator/clock.ts';
import type { SimEntry } from '../../simulator/observer.ts';
import type { OutputLog } from '../output-log.ts';
import type { SimulatedServer } from './servers/server.ts';

export type ProgramHooks = Pick<InstanceOptions, 'id' | 'wall' | 'output' | 'exited'>;

export class SimulatedNode implements GroupMember {
  readonly id: NodeId;
  readonly program: SimInstance | SimulatedServer;
  /** How the program last exited. */
  ending = '';
  readonly #simulation: Simulation;
  readonly #log: OutputLog;
  readonly #clock: WallClock;
  /** Present while the program is asked to exit. It rings when the program is down. */
  #terminating: Bell | undefined;

  constructor(
    id: NodeId,
    simulation: Simulation,
    log: OutputLog,
    create: (hooks: ProgramHooks) => SimInstance | SimulatedServer,
  ) {
    this.id = id;
    this.#simulation = simulation;
    this.#log = log;
    this.#clock = new WallClock(simulation.world);
    this.program = create({
      id,
      wall: () => this.#clock.now(),
      output: (text) => simulation.tellHarness(() => log.output(text)),
      exited: (ending) =>
        simulation.tellHarness(() => {
          if (this.#terminating === undefined) log.ended('error', ending);
          this.#noteEnd(ending);
        }),
    });
  }

  state(): NodeState {
    return this.program.state;
  }

  start(): void {
    if (this.state() !== 'down')
      throw new HarnessError(`cannot restart ${this.id}: the node is ${this.state()}, and must be down`);
    this.#terminating = undefined;
    this.#log.started();
    this.#note('boot');
    this.program.start();
    this.#note('up');
  }

  kill(): void {
    if (this.state() === 'down') return;
    this.program.kill();
    this.#noteEnd('SIGKILL');
  }

  async terminate(graceMs: number): Promise<void> {
    if (this.state() === 'down') return;
    const down = (this.#terminating ??= new Bell());
    this.resume();
    this.program.terminate();
    await this.#simulation.time.sleep(graceMs, down);
    if (!down.aborted) this.kill();
  }

  pause(): void {
    if (this.state() === 'down') throw new HarnessError(`${this.id} is down: it cannot be paused`);
    this.#note('pause');
    this.program.pause();
  }

  resume(): void {
    if (this.state() !== 'paused') return;
    this.#note('resume');
    this.program.resume();
  }

  skew(skew: ClockSkew): void {
    this.#note('clock', JSON.stringify(skew));
    this.#clock.set(skew);
  }

  #noteEnd(ending: string): void {
    const terminating = this.#terminating;
    this.ending = ending;
    this.#note('down', ending);
    // The harness must not continue in the middle of a node's event.
    if (terminating !== undefined) this.#simulation.harness.after(0, () => terminating.ring());
  }

  #note(change: Extract<SimEntry, { what: 'life' }>['change'], reason?: string): void {
    const { world } = this.#simulation;
    world.note({
      time: world.now,
      what: 'life',
      node: this.id,
      change,
      ...(reason !== undefined && { reason }),
    });
  }
}
