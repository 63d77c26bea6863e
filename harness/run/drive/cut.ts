/**
 * Cuts a run short when its real time is up. Simulated time says little about real time: a worker that polls in a tight
 * loop makes a wait of a minute take many. The history ends at the cut, so a wait that was under way has no outcome,
 * and only what is wrong in any continuation fails the run (checks/check-run.ts). Such a run never passes.
 *
 * In the simulator the cut falls between two events. Their number, as the plan's `eventLimit`, repeats it on any machine.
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
/** The harness's own events only pass on what the nodes send. */
const OF_HARNESS = /^harness(?:>harness)?$/;

/** A signal for `timeUp`. Call it outside a simulation, whose timers are not real. */
export function abortAfter(realMs: number | undefined): AbortSignal | undefined {
  return realMs === undefined ? undefined : AbortSignal.timeout(timerMs(Math.max(0, Math.ceil(realMs))));
}

/** Says where the time went. It is part of the history, so it names no real time. */
export function describeCut(phase: string, world?: World): string {
  const cut = `the run was out of real time while ${phase}`;
  const busiest = world?.load.filter(({ name }) => !OF_HARNESS.test(name)).slice(0, BUSIEST_SHOWN) ?? [];
  if (world === undefined || busiest.length === 0) return `${cut}; raise --budget`;
  const shares = busiest.map(({ name, share }) => `${Math.round(100 * share)}% ${describeSubject(name)}`);
  const length = `${formatDuration(world.now / NANOS_PER_MS)} of simulated time`;
  const load = `${length} took ${formatCount(world.events)} events, ${formatList(shares)}`;
  return `${cut}: ${load}; look for a loop that never waits, or raise --budget`;
}

function describeSubject(name: string): string {
  return name.includes('>') ? `from ${name.replace('>', ' to ')}` : `in ${name}`;
}

interface CutHooks {
  /** Words that follow "while". */
  readonly describePhase: () => string;
  readonly cut: (cut: Cut) => void;
}

export class CutWatch {
  /** Whether the nodes have stopped for good. There is then nothing to heal. */
  hasFrozen = false;
  #isOver = false;
  readonly #signals: readonly AbortSignal[];
  readonly #onTimeUp: () => void;

  constructor({ plan, timeUp, signal }: DriveRequest, cluster: Cluster, kind: Kind, hooks: CutHooks) {
    const { world } = cluster as Partial<SimulatedCluster>;
    // Operations in flight and the healing would go on at the pace of a busy application, also after an interruption.
    const freezes = world !== undefined && kind.isCostly === true;
    const cut = AsyncLocalStorage.bind(() => {
      if (this.#isOver) return;
      this.stop();
      hooks.cut({ why: describeCut(hooks.describePhase(), world), ...(world && { events: world.events }) });
      this.hasFrozen = freezes;
      if (freezes) world.freeze();
    });
    this.#onTimeUp = () => (world === undefined ? cut() : world.breakAfter(world.events + 1, cut));
    this.#signals = [timeUp, freezes ? signal : undefined].filter((one) => one !== undefined);
    if (plan.eventLimit !== undefined) world?.breakAfter(plan.eventLimit, cut);
    for (const one of this.#signals) one.addEventListener('abort', this.#onTimeUp);
    if (this.#signals.some(({ aborted }) => aborted)) this.#onTimeUp();
  }

  stop(): void {
    this.#isOver = true;
    for (const one of this.#signals) one.removeEventListener('abort', this.#onTimeUp);
  }
}
