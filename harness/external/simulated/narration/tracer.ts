/**
 * Traces the instances of a simulated application with the recorder that real ones preload (external/origins). It must
 * not change the run, so it has no timers and no sockets: the harness takes its notes when it needs them.
 */
import type { Simulation } from '../../../simulator/application/simulation.ts';
import { currentHost, runOnHost } from '../../../simulator/guard/host.ts';
import { Origins } from '../../origins/origins.ts';
import { Recorder } from '../../origins/recorder.ts';
import type { Tracer } from '../../origins/tracer.ts';

/** Enough for all of a shrunk run. */
const INITIAL_STACKS = 30_000;

const runUnsimulated = <T>(run: () => T): T => runOnHost(undefined, run);

export class SimulatedTracer implements Tracer {
  readonly #origins = new Origins();
  readonly #simulation: Simulation;
  readonly #recorder: Recorder;
  readonly #stopFollowing: () => void;

  constructor(simulation: Simulation) {
    const { harness } = simulation;
    const isApplicationRunning = (): boolean => (currentHost() ?? harness) !== harness;
    this.#simulation = simulation;
    const options = { initialStacks: INITIAL_STACKS, isApplicationRunning, runUnsimulated };
    this.#recorder = runUnsimulated(() => new Recorder({ ...options, onNotes: () => undefined }));
    // A subscription on a simulated host gets only that host's events, and the clients run on the harness's host.
    this.#stopFollowing = runOnHost(harness, () => this.#origins.followClients());
  }

  get origins(): Origins {
    this.#origins.add(this.#recorder.take(), this);
    return this.#origins;
  }

  readonly flush = (): undefined => undefined;

  /** Gives the statements of the run's observer their origins. */
  stop(): void {
    const { world, harness } = this.#simulation;
    for (const [statement, origin] of this.origins.join(world.observer?.statements ?? [], true))
      Object.assign(statement, origin);
    runUnsimulated(() => this.#recorder.stop());
    runOnHost(harness, this.#stopFollowing);
  }
}
