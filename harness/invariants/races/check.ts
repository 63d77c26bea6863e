/** Checks the target's data invariants in a search for races: on the initial data, and after each run of requests. */
import { HarnessError, UsageError, messageOf } from '../../base/errors.ts';
import { hideSecrets } from '../../base/passwords.ts';
import { poll } from '../../base/polling.ts';
import type { SystemAccess } from '../../cluster/access.ts';
import type { DatabaseAddress } from '../../cluster/application.ts';
import { type DataInvariant, InvariantReader, type Look } from '../external/invariant.ts';
import type { Operation } from '../../history/operation.ts';
import type { Violation } from '../../races/observation/observation.ts';
import type { Success } from '../../races/execution/response.ts';

/** The time limit for one evaluation of an invariant. It is generous, because exceeding it ends the search. */
const TIMEOUT_MS = 30_000;
/** How long an eventual invariant is retried. A short time is enough, because the known jobs have ended already. */
const EVENTUAL_RETRIES = { withinMs: 3000, everyMs: 100 };
const EXAMPLE_ROWS_MAX = 5;

interface NamedInvariant {
  readonly name: string;
  readonly reader: InvariantReader;
  readonly isEventual: boolean;
}

export class Invariants {
  readonly #invariants: readonly NamedInvariant[];

  constructor(
    invariants: readonly (readonly [name: string, invariant: DataInvariant])[],
    databases: readonly DatabaseAddress[],
    runHook?: SystemAccess['runHook'],
  ) {
    this.#invariants = invariants.map(([name, invariant]) => {
      const isEventual = typeof invariant === 'object';
      const condition = isEventual ? invariant.eventually : invariant;
      return { name, reader: new InvariantReader(condition, databases, runHook), isEventual };
    });
  }

  /**
   * Returns the invariants that the present data violates. Rejects with a UsageError if an invariant has a bug or gives
   * no clear result, and with a HarnessError if a database is unreachable.
   *
   * @param successes the requests or operations that have succeeded. An invariant function gets them as an argument.
   * @param options.isFinal whether all work is over. If a job may still come, eventual invariants are skipped.
   */
  async check(successes: readonly Success[], { isFinal = true } = {}): Promise<Violation[]> {
    // Invariants expect operations of a history. A search for races has no clients, so times and processes are 0.
    const succeeded = successes.map((success, index): Operation => ({
      index,
      time: 0,
      process: 0,
      type: 'ok',
      ...success,
    }));
    const violations: Violation[] = [];
    for (const invariant of this.#invariants) {
      const { isEventual } = invariant;
      if (isEventual && !isFinal) continue;
      const violation = await findViolation(invariant, succeeded);
      if (violation !== undefined) violations.push(violation);
    }
    return violations;
  }

  close(): void {
    for (const { reader } of this.#invariants) reader.close();
  }
}

async function findViolation(
  { name, reader, isEventual }: NamedInvariant,
  succeeded: readonly Operation[],
): Promise<Violation | undefined> {
  const toMessage = (reason: unknown): string => `the invariant "${name}": ${messageOf(reason)}`;
  const evaluate = (): Promise<Look> =>
    reader
      .look({ succeeded, wantsDigest: false, phase: 'during', timeoutMs: TIMEOUT_MS })
      .catch((error: unknown) => {
        throw new UsageError(toMessage(error), { cause: error });
      });
  // The reader remembers the calls that mocks have received, and those may have been undone since the last check.
  reader.forget();
  const result = isEventual
    ? await poll(evaluate, ({ outcome }) => outcome === 'held', EVENTUAL_RETRIES)
    : await evaluate();
  if ('why' in result) {
    const message = toMessage(result.why);
    throw result.outcome === 'unclear' ? new UsageError(message) : new HarnessError(message);
  }
  if (result.isSilent) throw new UsageError(toMessage('it returned nothing; return a boolean or a list'));
  if (result.outcome !== 'violated') return undefined;
  return { invariant: name, isEventual, rows: result.violations.slice(0, EXAMPLE_ROWS_MAX).map(hideSecrets) };
}
