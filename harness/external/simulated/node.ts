/** A simulated node as the harness sees it: a Node program or a database server, with its log and clock. */
import { HarnessError, UsageError } from '../../base/errors.ts';
import { Bell } from '../../base/time.ts';
import { listFew } from '../../base/words.ts';
import { type JsonObject, defined } from '../../base/json.ts';
import type { ClockSkew, DiskTrouble, NodeState } from '../../cluster/cluster.ts';
import type { GroupMember } from '../../cluster/node-group.ts';
import type { NodeId } from '../../node/program.ts';
import { type InstanceOptions, SimInstance } from '../../simulator/application/instance.ts';
import type { Simulation } from '../../simulator/application/simulation.ts';
import { WallClock } from '../../simulator/clock.ts';
import type { SimEntry } from '../../simulator/observer.ts';
import type { Site } from '../deployment.ts';
import type { OutputLog } from '../output-log.ts';
import type { SimulatedServer } from './servers/server.ts';

export type ProgramHooks = Pick<InstanceOptions, 'id' | 'wall' | 'output' | 'exited' | 'dieAt'>;

export class SimulatedNode implements GroupMember {
  readonly id: NodeId;
  readonly program: SimInstance | SimulatedServer;
  /** How the program last exited. */
  ending = '';
  /** Responds to the probe `power`, which is about the latest cut. */
  lastPowerCut: JsonObject = {};
  readonly #simulation: Simulation;
  readonly #log: OutputLog;
  readonly #clock: WallClock;
  /** Present while the program is asked to exit. It rings when the program is down. */
  #terminating: Bell | undefined;

  constructor(
    id: NodeId,
    simulation: Simulation,
    site: Pick<Site, 'log' | 'kill'>,
    create: (hooks: ProgramHooks) => SimInstance | SimulatedServer,
  ) {
    const log = site.log(id);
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
      dieAt: (moment, byPowerFailure) =>
        simulation.tellHarness(() => {
          if (byPowerFailure) this.cutPower();
          else this.kill(`it died just after it ${moment}`);
          void site.kill(id);
        }),
    });
  }

  /** Throws a UsageError for a database server, whose disk is real. */
  get instance(): SimInstance {
    if (this.program instanceof SimInstance) return this.program;
    throw new UsageError(`--runtime sim: the disk of ${this.id} is not simulated; use --runtime process`);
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

  kill(ending = 'SIGKILL'): void {
    if (this.state() === 'down') return;
    this.program.kill();
    this.#noteEnd(ending);
  }

  cutPower(): void {
    const { disk } = this.instance;
    const wasUp = this.state() !== 'down';
    const hadFiles = disk.contents.files.size > 0;
    this.#simulation.tcp.cutPower(this.id);
    this.program.kill();
    const changes = disk.cutPower();
    const lost = [...new Set(changes.map(({ words }) => words))];
    this.lastPowerCut = { hadFiles, lost };
    const reason = `its power failed${lost.length > 0 ? `, and it lost ${listFew(lost)}` : ''}`;
    const located = changes.map(({ words, place }) => (place === undefined ? words : `${words} at ${place}`));
    if (wasUp) this.#noteEnd(reason, [...new Set(located)]);
  }

  breakDisk(trouble: DiskTrouble): void {
    this.#note('disk', JSON.stringify(trouble));
    this.instance.disk.trouble = trouble;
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

  #noteEnd(ending: string, lost?: readonly string[]): void {
    const terminating = this.#terminating;
    this.ending = ending;
    this.#note('down', ending, lost);
    // The harness must not continue in the middle of a node's event.
    if (terminating !== undefined) this.#simulation.harness.after(0, () => terminating.ring());
  }

  #note(
    change: Extract<SimEntry, { what: 'life' }>['change'],
    reason?: string,
    lost?: readonly string[],
  ): void {
    const { world } = this.#simulation;
    world.note({ time: world.now, what: 'life', node: this.id, change, ...defined({ reason, lost }) });
  }
}
