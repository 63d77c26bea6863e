/** Maelstrom's rules for every workload: each function succeeds at least once, and enough operations do. */
import { isClient, type Operation } from '../../history/operation.ts';
import { overrule, type Judgement } from './property.ts';

export class MaelstromOutcomes {
  readonly #hasSucceeded = new Map<string, boolean>();
  readonly #counts = { invoke: 0, ok: 0, fail: 0, info: 0 };

  add(entry: Operation): void {
    const { f, type } = entry;
    // The `crash` of kafka only restarts a client.
    if (!isClient(entry) || f === 'crash') return;
    this.#counts[type]++;
    if (this.#hasSucceeded.get(f) !== true) this.#hasSucceeded.set(f, type === 'ok');
  }

  judge<Result extends Judgement>(result: Result, availability: number): Result {
    const share = this.#counts.ok / this.#counts.invoke;
    if (result.valid !== false && share < availability) {
      // Rounds down, so that a share below the limit never prints as the limit. 1e-6 absorbs floating-point error.
      const percent = (fraction: number): string => `${Math.floor(fraction * 1e4 + 1e-6) / 100}%`;
      const why =
        `${percent(share)} of the operations succeeded, ` +
        `but the run's --availability is ${percent(availability)}.`;
      return overrule(result, false, why);
    }
    const untested = [...this.#hasSucceeded].flatMap(([f, hasSucceeded]) => (hasSucceeded ? [] : f));
    if (result.valid !== true || untested.length === 0) return result;
    return overrule(
      result,
      'unknown',
      `No ${untested.join(' or ')} succeeded. Look at the errors of these operations.`,
    );
  }
}
