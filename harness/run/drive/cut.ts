/**
 * Cuts a run short when its budget of real time is used up. drive.ts creates a `CutWatch` for each run. A limit on
 * simulated time is not enough: if a worker polls in a tight loop, one simulated minute can take many real minutes.
 *
 * The history ends at the *cut*. The checkers then report only violations that no later event could undo
 * (checks/check-run.ts), and the run never passes.
 *
 * In the simulator, the cut falls between two events. A plan whose `eventLimit` is the number of events so far repeats
 * the same cut.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { NANOS_PER_MS, formatDuration, timerMs } from '../../base/time.ts';
import { formatCount, formatList } from '../../base/words.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { Cut } from '../../history/time-up.ts';
import type { SimulatedCluster } from '../../simulator/cluster.ts';
import type { World } from '../../simulator/world.ts';
import type { Kind } from '../kind.ts';
import type { DriveRequest } from './request.ts';

/** How many of the busiest nodes and links the message about a cut names. */
const BUSIEST_SHOWN = 2;
/**
 * Matches the harness's host, and its link to itself. The message omits them, because they only relay the nodes' work.
 */
const HARNESS_HOST_OR_LINK = /^harness(?:>harness)?$/;

/** Creates a signal that aborts after this real time. Call it outside a simulation, whose timers are not real. */
export function abortAfter(realMs: number | undefined): AbortSignal | undefined {
  return realMs === undefined ? undefined : AbortSignal.timeout(timerMs(Math.max(0, Math.ceil(realMs))));
}

/**
 * Tells the user where the time went. The text joins the history, which must be the same in a replay, so it names no
 * real time.
 *
 * @param phase words that follow "while", such as "the clients were working"
 * @param world the simulator's world, if the run is simulated
 */
export function describeCut(phase: string, world?: World): string {
  const summary = `the run was out of real time while ${phase}`;
  const busiest =
    world?.load.filter(({ name }) => !HARNESS_HOST_OR_LINK.test(name)).slice(0, BUSIEST_SHOWN) ?? [];
  if (world === undefined || busiest.length === 0) return `${summary}; raise --budget`;
  const shares = busiest.map(({ name, share }) => `${Math.round(100 * share)}% ${describeNodeOrLink(name)}`);
  const duration = `${formatDuration(world.now / NANOS_PER_MS)} of simulated time`;
  const load = `${duration} took ${formatCount(world.events)} events, ${formatList(shares)}`;
  return `${summary}: ${load}; look for a loop that never waits, or raise --budget`;
}

/** The simulator calls the link from n1 to n2 `n1>n2`. */
function describeNodeOrLink(name: string): string {
  return name.includes('>') ? `from ${name.replace('>', ' to ')}` : `in ${name}`;
}

interface CutHooks {
  /** Says what the run is doing, in words that follow "while". */
  readonly describePhase: () => string;
  readonly onCut: (cut: Cut) => void;
}

/** Calls `onCut` at most once: when the real time is up, or when a simulation reaches the plan's `eventLimit`. */
export class CutWatch {
  /** Whether the cut has stopped the simulated nodes permanently. There is then nothing to heal. */
  hasFrozen = false;
  #isOver = false;
  readonly #timeUpSignals: AbortSignal[];
  readonly #onTimeUp: () => void;

  constructor({ plan, timeUp, signal }: DriveRequest, cluster: Cluster, kind: Kind, hooks: CutHooks) {
    // Only a simulated cluster has a world.
    const { world } = cluster as Partial<SimulatedCluster>;
    // Finishing the open operations and healing could take long in a busy simulated system. So its nodes are frozen at
    // the cut, and an interruption by the user cuts the run too.
    const freezesNodes = world !== undefined && kind.isCostly === true;
    const cut = AsyncLocalStorage.bind(() => {
      if (this.#isOver) return;
      this.stop();
      hooks.onCut({ why: describeCut(hooks.describePhase(), world), ...(world && { events: world.events }) });
      this.hasFrozen = freezesNodes;
      if (freezesNodes) world.freeze();
    });
    this.#onTimeUp = () => (world === undefined ? cut() : world.breakAfter(world.events + 1, cut));
    this.#timeUpSignals = timeUp === undefined ? [] : [timeUp];
    if (freezesNodes) this.#timeUpSignals.push(signal);
    if (plan.eventLimit !== undefined) world?.breakAfter(plan.eventLimit, cut);
    for (const timeUpSignal of this.#timeUpSignals) timeUpSignal.addEventListener('abort', this.#onTimeUp);
    if (this.#timeUpSignals.some(({ aborted }) => aborted)) this.#onTimeUp();
  }

  stop(): void {
    this.#isOver = true;
    for (const signal of this.#timeUpSignals) signal.removeEventListener('abort', this.#onTimeUp);
  }
}
