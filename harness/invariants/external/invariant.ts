/**
 * Invariants on an application's own data, and one look at one of them. A look must give an answer about one moment:
 *
 * - An invariant that throws, or that returns before its reads have finished, has not held.
 * - A violation in reads of several moments may never have existed. It counts only if another look finds it at one
 *   moment, or gets the same replies (the double collect of Afek and others, JACM 1993).
 *
 * An invariant proves nothing about data that never changes. So a look can also take a digest of what the invariant
 * reads: the tables in the plans of its queries, and the replies to its commands.
 */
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

interface Answer {
  readonly outcome: 'held' | 'violated';
  /** Empty if the invariant holds. */
  readonly violations: readonly Json[];
  /** The function returned nothing, and its code shows no assertion. */
  readonly isSilent: boolean;
  /** Empty unless it was asked for. */
  readonly digest: string;
  /** Only the last look lists them. */
  readonly emptyTables: readonly string[];
  /** Empty if the invariant holds. */
  readonly reads: InvariantReads;
  /** Why an earlier attempt of this look did not hold, though that proved nothing. */
  readonly doubt?: string | undefined;
}

/** `unreachable`: a database did not serve the reads. `unclear`: no attempt held, and none proved a violation. */
export type Look = Answer | { readonly outcome: 'unreachable' | 'unclear'; readonly why: string };

export interface LookOptions {
  readonly succeeded: readonly Operation[];
  readonly wantsDigest: boolean;
  /** `first`: before the clients begin. `last`: after all their work. */
  readonly phase: 'first' | 'during' | 'last';
  readonly timeoutMs: number;
}

const ATTEMPTS = 5;
const REPLACED = 'a table was replaced while it was read';
const MIXED = 'it was violated in reads of different moments, and the data kept changing';
const STRINGS = /(["'`])(?:\\.|(?!\1)[^\\])*\1/g;
const ASSERTS = /assert|\bexpect\b|\bthrow\b/i;

/** Looks at one invariant again and again, and keeps its connections where that pays. */
export class InvariantReader {
  readonly #check: Check;
  readonly #databases: readonly DatabaseAddress[];
  readonly #runHook: NonNullable<SystemAccess['runHook']>;
  /** One for each database. */
  readonly #readers: readonly (Readers | undefined)[];
  /** Whether the function has ever asked for an address. A driver of its own may last for many looks. */
  #hasDriver = false;

  constructor(check: Check, databases: readonly DatabaseAddress[], runHook?: SystemAccess['runHook']) {
    this.#runHook = runHook ?? ((hook) => hook());
    this.#check = check;
    this.#databases = databases;
    this.#readers = databases.map((database) => findKind(database).createReaders?.());
  }

  /** Rejects with a UsageError if the invariant is wrong. */
  async look(options: LookOptions): Promise<Look> {
    let doubt: string | undefined;
    let previousReplies: string | undefined;
    for (let attempts = 0; attempts < ATTEMPTS; attempts++) {
      const done = Promise.withResolvers<undefined>();
      const reads = this.#createReads({ ...options, done: done.promise });
      try {
        const found: Answer | string = await within(
          options.timeoutMs,
          this.#attempt(reads, options, previousReplies),
        );
        if (typeof found === 'object') return { ...found, doubt };
        if (found !== REPLACED) doubt = found;
        previousReplies = found === MIXED ? reads.replies : undefined;
      } catch (error) {
        if (error instanceof UsageError) throw error;
        if (reads.isStuck && !this.#hasDriver)
          return { outcome: 'unclear', why: `its function did not return within ${options.timeoutMs} ms` };
        return { outcome: 'unreachable', why: messageOf(error) };
      } finally {
        done.resolve(undefined);
      }
    }
    return doubt === undefined
      ? { outcome: 'unreachable', why: REPLACED }
      : { outcome: 'unclear', why: doubt };
  }

  /** Call after an undo, which also takes back what a mock has received. */
  forget(): void {
    for (const readers of this.#readers) readers?.forget?.();
  }

  close(): void {
    for (const readers of this.#readers) readers?.close?.();
  }

  #createReads(options: Omit<ReaderOptions, 'address'>): Reads {
    const reads = new Reads();
    for (const [at, database] of this.#databases.entries()) {
      const reader = this.#readers[at]?.create({ ...options, address: database.address });
      reads.add(database, reader, () => (this.#hasDriver = true));
    }
    return reads;
  }

  /** Returns a reason if the attempt proves nothing. Rejects like `look`, and if a database is unreachable. */
  async #attempt(
    reads: Reads,
    { succeeded, wantsDigest, phase }: LookOptions,
    previousReplies: string | undefined,
  ): Promise<Answer | string> {
    const check = this.#check;
    const [answer] = await Promise.allSettled([this.#call(reads.databases, succeeded)]);
    reads.hasEnded = true;
    // The function may have caught this error, and returned as if it had seen the data.
    if (reads.failure !== undefined) throw reads.failure;
    if (answer.status === 'fulfilled' && reads.isUnawaited)
      throw new UsageError(`it did not wait for the result of a read${atFunction(check)}; add await`);
    const { readers } = reads;
    const moments = readers.reduce((sum, reader) => sum + reader.moments, 0);
    const isHeld = answer.status === 'fulfilled' && listViolations(answer.value).length === 0;
    reads.remember();
    // The clients wait for the first look, so it makes no further query if the invariant holds.
    const needsProof = phase !== 'first' || !isHeld;
    if (needsProof && (await reads.hasReplacedTable())) return REPLACED;
    if (!isHeld && moments > 1 && reads.replies !== previousReplies) return MIXED;
    if (answer.status === 'rejected' && !isVerdict(answer.reason, this.#hasDriver || moments === 0)) {
      for (const reader of readers) await reader.ping();
      return `it threw "${describeThrown(answer.reason)}". If that means a violation, return false instead`;
    }
    const isSilent = answer.status === 'fulfilled' && answer.value === undefined;
    return {
      outcome: isHeld ? 'held' : 'violated',
      violations: answer.status === 'fulfilled' ? listViolations(answer.value) : [messageOf(answer.reason)],
      isSilent: isSilent && !ASSERTS.test(String(check).replaceAll(STRINGS, '')),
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
    const first = this.#databases.find(({ wire }) => PROTOCOLS[wire].isSql);
    if (first === undefined)
      throw new UsageError(
        'an SQL query needs a postgres() or mysql() in the system; write a function instead',
      );
    return databases[first.name].query(check);
  }
}

/**
 * Whether a thrown error says that the invariant is violated. Throws a UsageError if it is a bug in the invariant.
 *
 * @param mayBeDriver whether it may come from a driver of the function's own
 */
function isVerdict(error: unknown, mayBeDriver: boolean): boolean {
  if (error instanceof UsageError) throw error;
  if (isProgrammingError(error)) throw new UsageError(describeThrown(error), { cause: error });
  if (isFetchFailure(error)) return false;
  return !mayBeDriver || (error instanceof Error && error.name === 'AssertionError');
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
