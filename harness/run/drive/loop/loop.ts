/**
 * The loop plays a script (script/script.ts): each fault awaits its start, is aimed and injected, awaits its end, and
 * is healed. It knows only the conditions on the script itself, and its caller supplies the others.
 */
import { whenAborted } from '../../../base/time.ts';
import type { FaultPlan } from '../../../cluster/fault.ts';
import type { Condition, Script, ScriptedFault, SystemCondition } from '../../script/script.ts';
import type { LiveRun } from '../live-run.ts';
import { ScriptClock } from './clock.ts';

export interface Director {
  /** Resolves when the condition holds, at its limit, or when the script has ended. */
  awaitCondition(condition: SystemCondition): Promise<unknown>;
  /** Returns the fault's plan for the nodes that it should hit now. */
  aim?(fault: ScriptedFault): FaultPlan;
}

export class Loop {
  readonly clock: ScriptClock;
  readonly #run: LiveRun;
  readonly #moments = new Map<string, PromiseWithResolvers<undefined>>();
  /** Present while no fault may begin. Never rejects. */
  #suspension: Promise<unknown> | undefined;

  constructor(run: LiveRun) {
    this.#run = run;
    this.clock = new ScriptClock(run.time);
  }

  /** Resolves when the script has ended. Faults that are active then stay active. */
  async play({ faults, end }: Script, director: Director): Promise<void> {
    const run = this.#run;
    const { ended } = this.clock;
    const stop = (): void => ended.ring();
    whenAborted(run.clientsStopped, stop);
    for (const fault of faults) run.spawn(this.#perform(fault, director));
    run.spawn(this.#awaitAll(end, director).then(stop));
    await new Promise<void>((resolve) => whenAborted(ended, resolve));
    run.clientsStopped.removeEventListener('abort', stop);
    await run.faults.awaitIdle();
  }

  suspend<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.clock.stopDuring(work).finally(() => (this.#suspension = undefined));
    this.#suspension = result.catch(() => undefined);
    return result;
  }

  awaitMoment(moment: 'injected' | 'healed', id: number): Promise<undefined> {
    return this.#getMoment(moment, id).promise;
  }

  async #perform(fault: ScriptedFault, director: Director): Promise<void> {
    const { faults } = this.#run;
    const { ended } = this.clock;
    const injected = this.#getMoment('injected', fault.id);
    if (!(await this.#awaitAll(fault.start, director))) return;
    while (this.#suspension !== undefined) await this.#suspension;
    const aim = (): ScriptedFault | undefined =>
      ended.aborted ? undefined : { ...fault, plan: director.aim?.(fault) ?? fault.plan };
    const inject = (): Promise<void> => faults.inject(aim, () => injected.resolve(undefined));
    this.#run.spawn(fault.stopsClock === true ? this.clock.stopDuring(inject) : inject());
    // A probe can take longer than the election that the fault causes, so the fault's end is awaited meanwhile.
    await injected.promise;
    if (!(await this.#awaitAll(fault.end, director))) return;
    await faults.heal(fault.id);
    this.#getMoment('healed', fault.id).resolve(undefined);
  }

  /** Returns false if the script has ended meanwhile. */
  async #awaitAll(conditions: readonly Condition[], director: Director): Promise<boolean> {
    const { ended } = this.clock;
    for (const condition of conditions) {
      if (ended.aborted) break;
      if (condition.for === 'time') await this.clock.sleepUntil(() => condition.atMs);
      else if (condition.for === 'injected' || condition.for === 'healed')
        await this.awaitMoment(condition.for, condition.id);
      else await director.awaitCondition(condition as SystemCondition);
    }
    return !ended.aborted;
  }

  #getMoment(moment: string, id: number): PromiseWithResolvers<undefined> {
    return this.#moments.getOrInsertComputed(`${moment} ${id}`, () => Promise.withResolvers());
  }
}
