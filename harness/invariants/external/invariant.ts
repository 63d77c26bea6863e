/**
 * Evaluates an invariant on an application's data. One evaluation is a *look*, and its result must describe one moment:
 *
 * - An invariant that throws, or that returns before its reads have finished, has not held.
 * - A violation in reads of several moments may never have existed. It counts only if another attempt finds it at one
 *   moment, or gets the same replies (the double collect of Afek and others, JACM 1993).
 *
 * An invariant proves nothing about data that never changes. So a look can also take a digest of what the invariant
 * reads: the tables in the plans of its queries, and the replies to its commands.
 */
import { sum } from '../../base/collections.ts';
import { UsageError, isFetchFailure, messageOf } from '../../base/errors.ts';
import type { Json } from '../../base/json.ts';
import { atFunction, describeThrown, describeValue, isProgrammingError } from '../../base/mistake.ts';
import { within } from '../../base/settle.ts';
import type { SystemAccess } from '../../cluster/access.ts';
import type { DatabaseAddress } from '../../cluster/application.ts';
import type { InvariantReads } from '../../history/external/background.ts';
import type { Operation } from '../../history/operation.ts';
import { findKind } from '../../external/service-kinds.ts';
import { PROTOCOLS } from '../../databases/wire.ts';
import type { ReaderOptions, Readers } from '../../databases/reader.ts';
import { type Database, Reads } from './reads.ts';

/** An SQL query that must return no rows, or a function that checks the databases. */
type Check =
  | string
  | ((databases: Readonly<Record<string, Database>>, succeeded: readonly Operation[]) => unknown);

/**
 * A condition on the data. An SQL query must return no rows. A function gets the databases by name, and the operations
 * that had succeeded before it was called. It returns a boolean or a list of violations, or throws at a violation.
 * Inside `{ eventually }`, the condition only has to become true at the end of the run.
 */
export type DataInvariant = Check | { readonly eventually: Check };

export interface LookWithResult {
  readonly outcome: 'held' | 'violated';
  readonly violations: readonly Json[];
  /** Whether the function returned nothing although its code has no assertion, so that it may test nothing. */
  readonly isSilent: boolean;
  /** Empty without `wantsDigest`. */
  readonly digest: string;
  /** The tables that the invariant reads and that have no rows. Only the last look lists them. */
  readonly emptyTables: readonly string[];
  /** The services and tables that a violated invariant has read. Empty if the invariant holds. */
  readonly reads: InvariantReads;
  /** Present if an earlier attempt of this look seemed violated, but proved nothing. It says why. */
  readonly unprovenViolation?: string | undefined;
}

export interface LookWithoutResult {
  /** `unreachable`: a database did not serve the reads. `unclear`: no attempt held, and none proved a violation. */
  readonly outcome: 'unreachable' | 'unclear';
  readonly why: string;
}

export type Look = LookWithResult | LookWithoutResult;

/** An attempt that proves nothing, and is repeated. */
interface FailedAttempt {
  readonly outcome: 'table replaced' | 'mixed moments' | 'threw';
  readonly why: string;
}

export interface LookOptions {
  readonly succeeded: readonly Operation[];
  readonly wantsDigest: boolean;
  /** `first`: before the clients begin. `last`: after all their work. */
  readonly phase: 'first' | 'during' | 'last';
  readonly timeoutMs: number;
}

const ATTEMPTS_MAX = 5;
const TABLE_REPLACED: FailedAttempt = {
  outcome: 'table replaced',
  why: 'a table was replaced while it was read',
};
const MIXED_MOMENTS: FailedAttempt = {
  outcome: 'mixed moments',
  why: 'it was violated in reads of different moments, and the data kept changing',
};
const STRING_LITERALS = /(["'`])(?:\\.|(?!\1)[^\\])*\1/g;
const ASSERTION = /assert|\bexpect\b|\bthrow\b/i;

/** Makes the looks at one invariant. The readers of its databases may keep their connections from look to look. */
export class InvariantReader {
  readonly #check: Check;
  readonly #databases: readonly DatabaseAddress[];
  readonly #runHook: NonNullable<SystemAccess['runHook']>;
  readonly #readers: readonly (Readers | undefined)[];
  /** Whether the function has ever read a database's address, and so may use a driver of its own in any later look. */
  #hasDriver = false;

  constructor(check: Check, databases: readonly DatabaseAddress[], runHook?: SystemAccess['runHook']) {
    this.#runHook = runHook ?? ((hook) => hook());
    this.#check = check;
    this.#databases = databases;
    this.#readers = databases.map((database) => findKind(database).createReaders?.());
  }

  /** Rejects with a UsageError if the invariant is wrong. */
  async look(options: LookOptions): Promise<Look> {
    let unprovenViolation: string | undefined;
    let previousReplies: string | undefined;
    for (let attempts = 0; attempts < ATTEMPTS_MAX; attempts++) {
      const done = Promise.withResolvers<undefined>();
      const reads = this.#createReads({ ...options, done: done.promise });
      try {
        const result = await within(options.timeoutMs, this.#attempt(reads, options, previousReplies));
        if (!('why' in result)) return { ...result, unprovenViolation };
        if (result.outcome !== 'table replaced') unprovenViolation = result.why;
        previousReplies = result.outcome === 'mixed moments' ? reads.hashReplies() : undefined;
      } catch (error) {
        if (error instanceof UsageError) throw error;
        // `within` has timed out, or a read has failed. With its own driver, a function may wait for a database unseen.
        if (reads.isStuck && !this.#hasDriver)
          return { outcome: 'unclear', why: `its function did not return within ${options.timeoutMs} ms` };
        return { outcome: 'unreachable', why: messageOf(error) };
      } finally {
        done.resolve(undefined);
      }
    }
    if (unprovenViolation === undefined) return { outcome: 'unreachable', why: TABLE_REPLACED.why };
    return { outcome: 'unclear', why: unprovenViolation };
  }

  /** Forgets the requests that mocks have received. Call it after a search for races has undone a run. */
  forget(): void {
    for (const readers of this.#readers) readers?.forget?.();
  }

  close(): void {
    for (const readers of this.#readers) readers?.close?.();
  }

  #createReads(options: Omit<ReaderOptions, 'address'>): Reads {
    const reads = new Reads();
    for (const [index, database] of this.#databases.entries()) {
      const reader = this.#readers[index]?.create({ ...options, address: database.address });
      reads.add(database, reader, () => (this.#hasDriver = true));
    }
    return reads;
  }

  /** Calls the invariant once. Rejects like `look`, and if a database is unreachable. */
  async #attempt(
    reads: Reads,
    { succeeded, wantsDigest, phase }: LookOptions,
    previousReplies: string | undefined,
  ): Promise<LookWithResult | FailedAttempt> {
    const check = this.#check;
    const [call] = await Promise.allSettled([this.#call(reads.databases, succeeded)]);
    reads.end();
    if (call.status === 'fulfilled' && reads.hasUnawaitedRead)
      throw new UsageError(`it did not wait for the result of a read${atFunction(check)}; add await`);
    const { readers } = reads;
    // A snapshot of a database counts as one moment, and so does each read outside a snapshot.
    const moments = sum(readers.map((reader) => reader.moments));
    const violations = call.status === 'fulfilled' ? listViolations(call.value) : [messageOf(call.reason)];
    const isHeld = violations.length === 0;
    reads.saveForNextLook();
    // The clients wait for the first look, so it makes no further query if the invariant holds.
    const needsProof = phase !== 'first' || !isHeld;
    if (needsProof && (await reads.hasReplacedTable())) return TABLE_REPLACED;
    if (!isHeld && moments > 1 && reads.hashReplies() !== previousReplies) return MIXED_MOMENTS;
    const mayUseDriver = this.#hasDriver || moments === 0;
    if (call.status === 'rejected' && !meansViolation(call.reason, { mayUseDriver })) {
      // If a database is down, that explains the error, and `ping` rejects.
      for (const reader of readers) await reader.ping();
      const why = `it threw "${describeThrown(call.reason)}". If that means a violation, return false instead`;
      return { outcome: 'threw', why };
    }
    const returnedNothing = call.status === 'fulfilled' && call.value === undefined;
    return {
      outcome: isHeld ? 'held' : 'violated',
      violations,
      isSilent: returnedNothing && !ASSERTION.test(String(check).replaceAll(STRING_LITERALS, '')),
      emptyTables: phase === 'last' ? await reads.listEmptyTables() : [],
      reads: isHeld ? {} : reads.listTables(this.#hasDriver),
      digest: wantsDigest ? await reads.digest(succeeded.length) : '',
    };
  }

  async #call(
    databases: Readonly<Record<string, Database>>,
    succeeded: readonly Operation[],
  ): Promise<unknown> {
    const check = this.#check;
    if (typeof check !== 'string') return await this.#runHook(() => check(databases, succeeded));
    const sqlDatabase = this.#databases.find(({ wire }) => PROTOCOLS[wire].isSql);
    if (sqlDatabase === undefined)
      throw new UsageError(
        'an SQL query needs a postgres() or mysql() in the system; write a function instead',
      );
    return databases[sqlDatabase.name].query(check);
  }
}

/** Whether a thrown error says that the invariant is violated. Throws a UsageError if it is a bug in the invariant. */
function meansViolation(error: unknown, { mayUseDriver }: { mayUseDriver: boolean }): boolean {
  if (error instanceof UsageError) throw error;
  if (isProgrammingError(error)) throw new UsageError(describeThrown(error), { cause: error });
  if (isFetchFailure(error)) return false;
  // The function's own driver throws errors too, which say nothing about the data. Only an assertion counts then.
  return !mayUseDriver || (error instanceof Error && error.name === 'AssertionError');
}

function listViolations(result: unknown): readonly Json[] {
  if (result === undefined || result === true) return [];
  if (result === false) return [false];
  if (!Array.isArray(result))
    throw new UsageError(`expected a boolean or a list, got ${describeValue(result)}`);
  return JSON.parse(
    JSON.stringify(result, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value)),
  ) as Json[];
}
