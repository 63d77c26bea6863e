/**
 * Finds the requests that wrote the rows which other requests have read. Ids travel through `state`, cookies and the
 * database, where no history shows them. The statements do.
 */
import { type Access, countColumns, isWrite, listAll, mayOverlap } from './writes.ts';

/**
 * These requests and their sources, by the indexes of their invocations. A row that one insert alone can have made
 * needs that request, which has sources in turn. Among several writers the log cannot tell, because it has no rows of
 * results. So only `likely` has the last of those.
 */
export function findSources(
  accesses: readonly Access[],
  requests: readonly number[],
): Record<'certain' | 'likely', Set<number>> {
  const writes = accesses.filter(isWrite);
  const listWriters = (request: number): Access[][] =>
    accesses
      .filter((one) => one.statement.operation === request && one.kind !== 'insert')
      .filter(({ reply }) => reply.rows !== 0)
      .map((read) => writes.filter((write) => mayHaveRead(read, write)));
  const addInserters = (found: Set<number>): Set<number> => {
    for (const request of found)
      for (const writers of listWriters(request)) {
        const inserts = writers.filter(({ kind }) => kind === 'insert');
        if (inserts.length === 1) found.add(inserts[0].statement.operation ?? request);
      }
    return found;
  };
  const last = requests.flatMap(listWriters).flatMap((all) => all.at(-1)?.statement.operation ?? []);
  return { certain: addInserters(new Set(requests)), likely: addInserters(new Set([...requests, ...last])) };
}

function mayHaveRead(read: Access, write: Access): boolean {
  const { to, time } = read.statement;
  if (write.sender === read.sender || write.statement.to !== to || write.commitNs > time) return false;
  const isWritten = (value: string): boolean => listAll(write.picks).includes(value);
  return mayOverlap(read, write) && (countColumns(read.picks) === 0 || listAll(read.picks).some(isWritten));
}
