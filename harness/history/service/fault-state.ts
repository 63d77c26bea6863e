/** Follows the nemesis's requests and outcomes (../faults.ts), to tell which calls overlapped a fault. */
import { isJsonObject } from '../../base/json.ts';
import { MILD_FAULTS } from '../external/background.ts';
import { SKIPPED } from '../faults.ts';
import type { Operation } from '../operation.ts';
import { PROGRESS_STOP } from '../progress.ts';

export class FaultState {
  /** When a fault last began or ended. */
  changedNs = 0;
  /** When a fault of the main phase was last healed. */
  healedNs = 0;
  readonly #active = new Set<unknown>();
  readonly #harmful = new Set<unknown>();
  /** The fault of the latest request. The outcome that follows does not name it. */
  #requestedId: unknown;

  get isFaultFree(): boolean {
    return this.#active.size === 0;
  }

  /** Whether a fault has begun that could break something. */
  get hasHadFault(): boolean {
    return this.#harmful.size > 0;
  }

  add({ f, value, time }: Operation): void {
    const [, action, family] = /^(start|stop)-(.*)/.exec(f) ?? [];
    if (!action) return;
    this.changedNs = time;
    if (action === 'stop' && f !== PROGRESS_STOP) this.healedNs = time;
    if (isJsonObject(value)) {
      const { id, kind } = value;
      this.#requestedId = id;
      if (action === 'stop') return;
      this.#active.add(id);
      const isMild = typeof kind === 'string' && MILD_FAULTS.includes(`${family}:${kind}`);
      if (!isMild) this.#harmful.add(id);
      return;
    }
    const wasSkipped = action === 'start' && typeof value === 'string' && value.startsWith(SKIPPED);
    if (action === 'stop' || wasSkipped) this.#active.delete(this.#requestedId);
    if (wasSkipped) this.#harmful.delete(this.#requestedId);
  }
}
