/**
 * Asks the nemesis (faults/nemesis.ts) to inject and heal faults, one request at a time, and records each request and
 * its outcome in the history. repro/run/recorded-scenario.ts makes a new schedule from those entries.
 */
import { type JsonObject, defined } from '../../base/json.ts';
import { oneAtATime } from '../../base/settle.ts';
import type { Time } from '../../base/time.ts';
import type { Operation } from '../../history/operation.ts';
import type { NodeId } from '../../node/program.ts';
import type { FaultRecord } from '../../store/results.ts';
import type { LoggedFault } from '../faults/fault-log.ts';
import type { Nemesis, NemesisOutcome } from '../faults/nemesis.ts';
import type { ScriptedFault } from '../script/script.ts';

/** The shortest time that a simulated run can sleep. */
export const INSTANT_MS = 1e-6;

export interface ActiveFault {
  readonly scripted: ScriptedFault;
  /** Who led before the injection. A real power failure can take longer than the election that it causes. */
  readonly leading: readonly NodeId[];
  /** Undefined if the nemesis has skipped the fault. */
  logged?: LoggedFault;
}

export interface FaultsOptions {
  readonly nemesis: Nemesis;
  readonly time: Time;
  readonly listLeading: () => readonly NodeId[];
  readonly record: (entry: Omit<Operation, 'index'>, isRecorded: boolean) => void;
}

/** The healing of a fault waits for `beforeHealing`. */
export interface FaultListener {
  onInjected?(fault: Required<ActiveFault>): void;
  beforeHealing?(fault: Required<ActiveFault>): Promise<void> | void;
}

export class Faults {
  /** The faults that have been requested and are not healed, by their id, the oldest first. */
  readonly active = new Map<number, ActiveFault>();
  readonly listeners = new Set<FaultListener>();
  readonly #options: FaultsOptions;
  readonly #enqueue = oneAtATime();
  #lastRequestEndNs = -Infinity;

  constructor(options: FaultsOptions) {
    this.#options = options;
  }

  /**
   * @param aim called when all earlier requests have ended; returns undefined if the fault is no longer wanted
   * @param onInjected called when the fault takes effect, and in any case when the request ends, so possibly twice
   */
  inject(aim: () => ScriptedFault | undefined, onInjected: () => void): Promise<void> {
    const { nemesis, listLeading } = this.#options;
    return this.#enqueue(async () => {
      await this.#awaitDistinctTime();
      const scripted = aim();
      if (scripted === undefined) return;
      const active: ActiveFault = { scripted, leading: listLeading() };
      this.active.set(scripted.id, active);
      const { kind, parameters } = scripted.plan;
      // A trigger is JSON. The cast is needed only because its type lets optional fields be undefined.
      const trigger = scripted.trigger as JsonObject | undefined;
      const details = { kind, parameters, ...defined({ trigger }), ...scripted.details };
      const notify = (logged: LoggedFault): void => {
        active.logged = logged;
        for (const listener of this.listeners) listener.onInjected?.({ ...active, logged });
        onInjected();
      };
      await this.#performRecorded('start', scripted, details, () => nemesis.start(scripted, notify));
    }).finally(onInjected);
  }

  /** Does nothing unless the fault is active. A skipped fault gets its entries too, as it does in a replay. */
  async heal(id: number, details: JsonObject = {}): Promise<void> {
    const { nemesis } = this.#options;
    await nemesis.finishProbe(id);
    await this.#enqueue(async () => {
      const active = this.active.get(id);
      if (active === undefined) return;
      const { scripted, logged } = active;
      if (logged)
        for (const listener of this.listeners) await listener.beforeHealing?.({ ...active, logged });
      await this.#awaitDistinctTime();
      await this.#performRecorded('stop', scripted, details, async () => {
        // A fault that is being healed no longer counts as active.
        this.active.delete(id);
        const outcome = await nemesis.stop(scripted);
        // A fault must never outlive its test, so the next `healAll` tries again.
        if (outcome.error !== undefined) this.active.set(id, active);
        return outcome;
      });
    });
  }

  /** Heals the newest fault first. */
  async healAll(isWanted: (record: FaultRecord) => boolean = () => true): Promise<void> {
    await this.awaitIdle();
    for (const [id, { logged }] of [...this.active].reverse())
      if (logged === undefined || isWanted(logged.record)) await this.heal(id);
  }

  /** Heals all faults even if the history can no longer be written. */
  healUnrecorded(): Promise<void> {
    return this.#enqueue(async () => {
      for (const { scripted } of [...this.active.values()].reverse())
        await this.#options.nemesis.stop(scripted);
    });
  }

  awaitIdle(): Promise<void> {
    return this.#enqueue(() => Promise.resolve());
  }

  /** Each request gets a time of its own, so that a list of the recorded times repeats the requests in their order. */
  async #awaitDistinctTime(): Promise<void> {
    const { time } = this.#options;
    if (time.now() <= this.#lastRequestEndNs) await time.sleep(INSTANT_MS);
  }

  async #performRecorded(
    action: 'start' | 'stop',
    { id, plan, isUnrecorded = false }: ScriptedFault,
    details: JsonObject,
    perform: () => Promise<NemesisOutcome>,
  ): Promise<void> {
    const { time, record } = this.#options;
    const base = { process: 'nemesis', type: 'info', f: `${action}-${plan.family}` } as const;
    record({ time: time.now(), ...base, value: { id, ...details } }, !isUnrecorded);
    const outcome = await perform();
    this.#lastRequestEndNs = time.now();
    record({ time: this.#lastRequestEndNs, ...base, ...outcome }, !isUnrecorded);
  }
}

/**
 * The victims of a partition are all sides but the largest. Of two equally large sides, the side with a leader is taken
 * away. The victims of any other fault are the nodes that it hits.
 */
export function findVictims({ sides, nodes }: FaultRecord, leaders: readonly NodeId[]): readonly NodeId[] {
  if (sides === undefined) return nodes;
  const hasLeader = (side: readonly NodeId[]): boolean => side.some((node) => leaders.includes(node));
  const [_mainSide, ...victimSides] = sides.toSorted(
    (a, b) => b.length - a.length || Number(hasLeader(a)) - Number(hasLeader(b)),
  );
  return victimSides.flat();
}

/** Whether the fault splits the cluster, or does nothing but kill or pause nodes. */
export function takesNodesAway({ sides, effect }: FaultRecord): boolean {
  return sides !== undefined || effect?.by !== undefined;
}
