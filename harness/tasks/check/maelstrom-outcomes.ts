/** Maelstrom's rules for every workload: each function succeeds at least once, and enough operations do. */
import { isClient, type Operation } from '../../history/operation.ts';
import { overrule, type Judgement } from './property.ts';

export class Outcomes {
  readonly #hasSucceeded = new Map<string, boolean>();
  readonly #counts = { invoke: 0, ok: 0, fail: 0, info: 0 };

  add(entry: Operation): void {
    const { f, type } = entry;
    // The `crash` of kafka only restarts a client.
    if (!isClient(entry) || f === 'crash') return;
    this.#counts[type]++;
    if (this.#hasSucceeded.get(f) !== true) this.#hasSucceeded.set(f, type === 'ok');
  }

  judge<Found extends Judgement>(found: Found, availability: number): Found {
    const share = this.#counts.ok / this.#counts.invoke;
    if (found.valid !== false && share < availability) {
      const percent = (part: number): string => `${Math.floor(part * 1e4 + 1e-6) / 100}%`;
      const why =
        `${percent(share)} of the operations succeeded, ` +
        `but the run's --availability is ${percent(availability)}.`;
      return overrule(found, false, why);
    }
    const untested = [...this.#hasSucceeded].flatMap(([f, hasSucceeded]) => (hasSucceeded ? [] : f));
    if (found.valid !== true || untested.length === 0) return found;
    return overrule(
      found,
      'unknown',
      `No ${untested.join(' or ')} succeeded. Look at the errors of these operations.`,
    );
  }
}
