/**
 * Finds the *sources* of an application's requests: the earlier requests that wrote the rows which they read. Shrinking
 * uses this to guess a small failing run. For example, if "pay order 7" is a culprit, the run also needs the "create
 * order" that inserted row 7. The history cannot show that link, because ids travel through a client's `state`, cookies
 * and the database. The database statements (accesses.ts) do show it.
 */
import { type Access, countColumns, isWrite, listColumnValues, mayOverlap } from './accesses.ts';

/** Both sets include the requests that were asked about. */
interface Sources {
  /** Adds each request that made the only insert which can have created a row that was read, and so on recursively. */
  readonly certain: Set<number>;
  /** Also adds the last writer of each row that was read. That is a guess, because the log has no rows of results. */
  readonly likely: Set<number>;
}

/** @param accesses all accesses of the run, in the order of their commits */
export function findSourceRequests(accesses: readonly Access[], requests: readonly number[]): Sources {
  const writes = accesses.filter(isWrite);

  /** Returns one list for each access of the request that found rows: the writes that may have made those rows. */
  const listWritesPerRead = (request: number): Access[][] =>
    accesses
      // An UPDATE or a DELETE also depends on the rows that it finds.
      .filter(({ statement, kind }) => statement.operation === request && kind !== 'insert')
      .filter(({ reply }) => reply.rows !== 0)
      .map((read) => writes.filter((write) => mayHaveRead(read, write)));

  const withInserters = (initial: readonly number[]): Set<number> => {
    const found = new Set(initial);
    // The loop also visits the requests that it adds.
    for (const request of found)
      for (const possibleWrites of listWritesPerRead(request)) {
        const inserts = possibleWrites.filter(({ kind }) => kind === 'insert');
        // An insert by background work has no request to add.
        const inserter = inserts.length === 1 ? inserts[0].statement.operation : undefined;
        if (inserter !== undefined) found.add(inserter);
      }
    return found;
  };

  const lastWriters = requests
    .flatMap(listWritesPerRead)
    .flatMap((possibleWrites) => possibleWrites.at(-1)?.statement.operation ?? []);
  return { certain: withInserters(requests), likely: withInserters([...requests, ...lastWriters]) };
}

function mayHaveRead(read: Access, write: Access): boolean {
  if (write.sender === read.sender) return false;
  const isSameDatabase = write.statement.to === read.statement.to;
  const isEarlier = write.commitNs <= read.statement.time;
  if (!isSameDatabase || !isEarlier) return false;
  // `mayOverlap` only rules out contradictions. A read with conditions must also share a value with the write.
  const readsWholeTable = countColumns(read.picks) === 0;
  const isWritten = (value: string): boolean => listColumnValues(write.picks).includes(value);
  return mayOverlap(read, write) && (readsWholeTable || listColumnValues(read.picks).some(isWritten));
}
