/** The time that a node's syncs take, and the faults at its calls (cluster/file-calls.ts). */
import { asPromise } from '../../../base/settle.ts';
import { Bell, type ClusterTime, whenAborted } from '../../../base/time.ts';
import {
  type CallRule,
  type FileCall,
  type Interception,
  type Trap,
  filePattern,
} from '../../../cluster/file-calls.ts';
import { ERRNO } from '../guest/linux.ts';
import type { HeldSync } from '../guest/syncs.ts';

interface ActiveRule {
  readonly rule: CallRule;
  readonly ended: Bell;
  readonly met: { count: number; file: string };
  /** The calls that a trap has let pass. */
  passed: number;
}

export interface CallRulesPlan {
  readonly time: ClusterTime;
  /** How long a sync takes while no fault is active. */
  readonly drawSyncMs: (file: string) => number;
  /** Stops all threads of the node, and returns a function that lets them go on. */
  readonly freeze: () => () => void;
}

export class CallRules {
  waitingSyncs = 0;
  readonly #plan: CallRulesPlan;
  readonly #active = new Set<ActiveRule>();

  constructor(plan: CallRulesPlan) {
    this.#plan = plan;
  }

  intercept(rule: CallRule): Interception {
    const active = { rule, ended: new Bell(), met: { count: 0, file: '' }, passed: 0 };
    this.#active.add(active);
    return {
      met: () => Promise.resolve({ ...active.met }),
      end: () =>
        asPromise(() => {
          this.#active.delete(active);
          active.ended.ring();
        }),
    };
  }

  /** Returns whether the kernel makes the sync. */
  async performSync(sync: HeldSync, file: string): Promise<boolean> {
    const { time, drawSyncMs } = this.#plan;
    this.waitingSyncs++;
    this.meetTraps('sync', file);
    const count = ({ met }: ActiveRule): void => void Object.assign(met, { count: met.count + 1, file });
    for (const active of this.#active) {
      const { rule, ended } = active;
      if (rule.effect === 'trap' || rule.effect === 'fail') continue;
      count(active);
      if (rule.effect === 'delay') await time.doze(rule.delayMs, ended);
      else await new Promise<void>((resolve) => whenAborted(ended, resolve));
    }
    const ms = drawSyncMs(file);
    if (ms > 0) await time.doze(ms);
    this.waitingSyncs--;
    const failing = [...this.#active].filter(({ rule }) => rule.effect === 'fail');
    const isReleased = sync.release(failing.length > 0 ? ERRNO.EIO : undefined);
    if (isReleased) for (const active of failing) count(active);
    return isReleased && failing.length === 0;
  }

  /** A trap is meant for one life of the node. In the next, it would block the fault that starts the node. */
  endTraps(): void {
    for (const active of this.#active) if (active.rule.effect === 'trap') this.#active.delete(active);
  }

  meetTraps(call: FileCall, file: string): void {
    for (const active of this.#active) {
      const { rule, met, ended } = active;
      if (rule.effect !== 'trap' || met.count > 0 || !catches(rule, call, file)) continue;
      if (++active.passed < rule.nth) continue;
      Object.assign(met, { count: 1, file });
      whenAborted(ended, this.#plan.freeze());
    }
  }
}

function catches({ call: wanted, except, only = '' }: Trap, call: FileCall, file: string): boolean {
  return call === wanted && file.includes(only) && !except.includes(filePattern(file));
}
