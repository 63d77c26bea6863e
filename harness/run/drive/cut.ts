/**
 * Cuts a run short when its real time is used up: if a worker polls in a tight loop, one simulated minute can take many
 * real minutes. The history ends at the cut, so the run never passes, and fails only for a violation that no later
 * event could undo. In the simulator, the cut falls between two events, and a plan with `eventLimit` repeats it.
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

const BUSIEST_SHOWN = 2;
/** The harness's host, and its link to itself. The message omits them, because they only relay the nodes' work. */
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
  readonly describePhase: () => string;
  readonly onCut: (cut: Cut) => void;
}

/** Calls `onCut` at most once: when the real time is up, or when a simulation reaches the plan's `eventLimit`. */
export class CutWatch {
  /** Whether the cut has stopped the simulated nodes permanently. There is then nothing to heal. */
  hasFrozenNodes = false;
  readonly #hooks: CutHooks;
  /** Undefined if the nodes are real. */
  readonly #world: World | undefined;
  /**
   * Whether the nodes are frozen at the cut. That applies to simulated external systems, which run whole programs, and
   * so could take much real time to finish their open operations and to heal.
   */
  readonly #freezesNodes: boolean;
  /** Each of these signals cuts the run when it aborts. */
  readonly #signals: AbortSignal[] = [];
  #isOver = false;

  constructor(
    { plan, timeUp, signal: interrupted }: DriveRequest,
    cluster: Cluster,
    kind: Kind,
    hooks: CutHooks,
  ) {
    this.#hooks = hooks;
    this.#world = isSimulated(cluster) ? cluster.world : undefined;
    this.#freezesNodes = this.#world !== undefined && kind.isSlowToSimulate === true;
    if (timeUp !== undefined) this.#signals.push(timeUp);
    // A user who interrupts such a run should not have to wait for its healing either.
    if (this.#freezesNodes) this.#signals.push(interrupted);

    if (plan.eventLimit !== undefined) this.#world?.breakAfter(plan.eventLimit, this.#cut);
    for (const signal of this.#signals) signal.addEventListener('abort', this.#cutSoon);
    if (this.#signals.some(({ aborted }) => aborted)) this.#cutSoon();
  }

  stop(): void {
    this.#isOver = true;
    for (const signal of this.#signals) signal.removeEventListener('abort', this.#cutSoon);
  }

  /** Cuts a real run at once, and a simulated run after its next event. */
  readonly #cutSoon = (): void => {
    if (this.#world === undefined) this.#cut();
    else this.#world.breakAfter(this.#world.events + 1, this.#cut);
  };

  /** The cut runs in the run's own async context, although a real timer or the simulator's loop calls it. */
  readonly #cut = AsyncLocalStorage.bind((): void => {
    if (this.#isOver) return;
    this.stop();
    const world = this.#world;
    const why = describeCut(this.#hooks.describePhase(), world);
    this.#hooks.onCut({ why, ...(world && { events: world.events }) });
    this.hasFrozenNodes = this.#freezesNodes;
    if (this.#freezesNodes) world?.freeze();
  });
}

function isSimulated(cluster: Cluster): cluster is SimulatedCluster {
  return 'world' in cluster;
}
