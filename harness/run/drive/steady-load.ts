/** The load that runs the workload's own generator, at the plan's rate and with its habits, or a list of operations. */
import { restoreSecrets } from '../../base/secrets/operations.ts';
import { type Interruption, NANOS_PER_SECOND } from '../../base/time.ts';
import type { Generator } from '../../generator/generator.ts';
import { withHabits } from '../../generator/habits.ts';
import { staggerBy, withDeadline } from '../../generator/time.ts';
import { createGenerator, createScriptedGenerator } from '../operations.ts';
import type { LiveRun } from './live-run.ts';
import { withRestingClients } from './sides.ts';
import type { Load, ServiceWait } from './load.ts';

const MS_PER_SECOND = 1000;
const EXERCISE_MS = 400;
/** The plan's rate suits a failover of this length. A slower system gets a lower rate, so its steps cost no more. */
const PLANNED_FAILOVER_MS = 500;
/**
 * Stale reads show only briefly after a failover, so the clients then *rush*: this many operations begin at a multiple
 * of the plan's rate. They are few, because each simulated operation costs CPU time.
 */
const RUSH = { operations: 16, speed: 5 };

export class SteadyLoad implements Load {
  readonly #run: LiveRun;
  readonly #stopped: Interruption;
  /** The latest wait, which may have ended, and whether it has had the rush after its first success. */
  #latestWait: { readonly wait: ServiceWait; hasRushed: boolean } | undefined;
  #rushLeft = 0;

  constructor(run: LiveRun, stopped: Interruption) {
    this.#run = run;
    this.#stopped = stopped;
  }

  run(): Promise<void> {
    const { operations } = this.#run.request;
    const work = operations ? createScriptedGenerator(restoreSecrets(operations)) : this.#createWork();
    // No event tells the generator that a resting client (sides.ts) may work again, so it is asked each second.
    const polled = withDeadline(work, ({ time }) => time + NANOS_PER_SECOND);
    return this.#run.interpret(polled, {
      signal: this.#stopped,
      observe: ({ type }) => {
        if (type === 'invoke') this.#rushLeft--;
        else if (this.#latestWait?.hasRushed === false && this.#latestWait.wait.served.total.successes > 0)
          this.#rush();
      },
    });
  }

  exercise(): Promise<void> {
    return this.#run.time.sleep(EXERCISE_MS, this.#stopped);
  }

  seekService(wait: ServiceWait): void {
    this.#latestWait = { wait, hasRushed: false };
    // The resting clients go back to the victims when the wait ends, and may get stale data there.
    wait.ended.addEventListener('abort', () => this.#rush());
  }

  #rush(): void {
    if (this.#latestWait !== undefined) this.#latestWait.hasRushed = true;
    this.#rushLeft = RUSH.operations;
  }

  #createWork(): Generator {
    const { request, kind, clients, isSimulated } = this.#run;
    const { concurrency, timeLimitMs, habits, rate } = request.plan;
    const work = createGenerator(request.workload, 'generator', {
      concurrency,
      timeLimitMs,
      contention: habits?.contention,
      keyLife: habits?.keyLife,
      varies: kind.variesDataWithinRun === true,
      isReal: !isSimulated,
    });
    // The rate is in operations per second. Without a rate, the clients work as fast as they can.
    const paced =
      rate === undefined ? work : staggerBy(() => (MS_PER_SECOND * this.#findSlowdown()) / rate, work);
    const generator = habits === undefined ? paced : withHabits(habits, paced);
    if (kind.routing.takesSides !== true) return generator;
    const findVictims = (): ServiceWait['victims'] | undefined =>
      this.#latestWait?.wait.ended.aborted === false ? this.#latestWait.wait.victims : undefined;
    return withRestingClients(generator, clients.workers, findVictims);
  }

  /** The factor for the time between two operations. */
  #findSlowdown(): number {
    const { isSimulated, request } = this.#run;
    if (!isSimulated || this.#latestWait === undefined) return 1;
    if (this.#rushLeft > 0) return 1 / RUSH.speed;
    return request.plan.steps === undefined ? 1 : this.#latestWait.wait.failoverMs / PLANNED_FAILOVER_MS;
  }
}
