/** The target's own invariants, checked on the data that each trial leaves. */
import { HarnessError, UsageError, messageOf } from '../../base/errors.ts';
import { hidePasswords, hideSecrets } from '../../base/passwords.ts';
import { poll } from '../../base/polling.ts';
import type { DatabaseAddress } from '../../cluster/application.ts';
import { type DataInvariant, InvariantReader, type Look } from '../../external/invariants/invariant.ts';
import type { Violation } from '../observation/observation.ts';
import type { Success } from './send.ts';

const TIMEOUT_MS = 30_000;
/** The application has become quiet before the first look. */
const EVENTUALLY = { withinMs: 3000, everyMs: 100 };
const ROWS_MAX = 5;

export class Invariants {
  readonly #invariants: {
    readonly name: string;
    readonly reader: InvariantReader;
    readonly isEventual: boolean;
  }[];

  constructor(
    invariants: readonly (readonly [string, DataInvariant])[],
    databases: readonly DatabaseAddress[],
  ) {
    this.#invariants = invariants.map(([name, invariant]) => ({
      name,
      reader: new InvariantReader(
        typeof invariant === 'object' ? invariant.eventually : invariant,
        databases,
      ),
      isEventual: typeof invariant === 'object',
    }));
  }

  /**
   * Rejects with a UsageError if an invariant is wrong, or gives no answer.
   *
   * @param isFinal whether all work is over, so that what must hold eventually must hold now
   */
  async check(successes: readonly Success[], isFinal = true): Promise<Violation[]> {
    const succeeded = successes.map(
      (success, index) => ({ index, time: 0, process: 0, type: 'ok', ...success }) as const,
    );
    const violations: Violation[] = [];
    for (const { name, reader, isEventual } of this.#invariants) {
      if (isEventual && !isFinal) continue;
      const blame = (why: unknown): string => `the invariant "${name}": ${hidePasswords(messageOf(why))}`;
      const look = (): Promise<Look> =>
        reader
          .look({ succeeded, wantsDigest: false, phase: 'during', timeoutMs: TIMEOUT_MS })
          .catch((error: unknown) => {
            throw new UsageError(blame(error), { cause: error });
          });
      reader.forget();
      const found = isEventual
        ? await poll(look, ({ outcome }) => outcome === 'held', EVENTUALLY)
        : await look();
      if ('why' in found)
        throw new (found.outcome === 'unclear' ? UsageError : HarnessError)(blame(found.why));
      if (found.isSilent) throw new UsageError(blame('it returned nothing; return a boolean or a list'));
      if (found.outcome === 'violated')
        violations.push({
          invariant: name,
          isEventual,
          rows: found.violations.slice(0, ROWS_MAX).map(hideSecrets),
        });
    }
    return violations;
  }

  close(): void {
    for (const { reader } of this.#invariants) reader.close();
  }
}
