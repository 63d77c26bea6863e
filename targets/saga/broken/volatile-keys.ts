/**
 * Wrong on purpose: idempotency keys are in memory only. The effects are durable.
 *
 * A service can crash after an effect and before its answer. The orchestrator repeats the request, and the restarted
 * service books a second seat for the same trip.
 */
import type { Change, Entry } from '../ledger.ts';
import type { SagaName } from '../messages.ts';
import { sagaProgram } from '../program.ts';
import { Service } from '../service.ts';

class VolatileKeys extends Service {
  readonly #keys = new Set<string>();

  protected override enter(change: Change): void {
    super.enter(change);
    if (change.entry !== undefined) this.#keys.add(JSON.stringify([change.entry.saga, change.entry.step]));
  }

  protected override answered(name: SagaName, step: string): Entry | undefined {
    return this.#keys.has(JSON.stringify([name.saga, step])) ? super.answered(name, step) : undefined;
  }
}

export const node = sagaProgram({ Service: VolatileKeys });
