/**
 * The host (guard/host.ts) of one incarnation of a node program. It draws no number and schedules no event unless the
 * program uses Node's own timers or randomness.
 */
import { AsyncResource } from 'node:async_hooks';
import type { Random } from '../base/random.ts';
import { SimHost, type SimHostOptions } from './application/host.ts';
import { setRealImmediate } from './builtins/internals.ts';
import type { Cause } from './event-loop.ts';
import { beginEvent } from './guard/blame.ts';
import { standStill } from './world.ts';

export class ProgramHost extends SimHost {
  readonly isNodeProgram = true;
  override readonly random: Random;
  isLoading = true;

  constructor(options: SimHostOptions, random: Random) {
    super(options);
    this.random = random;
  }

  /**
   * I/O that modules await while they load must not affect the run. So it completes in real callbacks while virtual
   * time stands still, and not in an event.
   */
  override after(ms: number, run: () => void, cause?: Cause): () => void {
    if (!this.isLoading || cause !== 'io') return super.after(ms, run, cause);
    const context = new AsyncResource('Simulated');
    let isWanted = true;
    const runInRealCallback = (done: () => void): void => {
      setRealImmediate(() => {
        if (isWanted) this.perform(cause, context, run);
      });
      // Node.js runs all microtasks between two callbacks, so `run` has finished by then.
      setRealImmediate(beginEvent);
      setRealImmediate(done);
    };
    const earlierWork = standStill(Promise.resolve());
    void standStill(earlierWork.then(() => new Promise<void>(runInRealCallback)));
    return () => (isWanted = false);
  }
}
