/**
 * Turns the statements of one request into steps, and steps into breakpoints, which name a statement so that a later
 * run can find it: "the second `UPDATE wallet SET …`".
 */
import { ANY } from '../../databases/footprint.ts';
import { type Breakpoint, type Observation, listStatements } from '../observation/observation.ts';
import { type TableRef, listTables } from '../observation/state.ts';
import {
  type ObservedStatement,
  isClaim,
  isCommit,
  isRead,
  toConnectionKey,
} from '../observation/statement.ts';
import type { AppProfile } from '../profile/profile.ts';

/**
 * A statement in a loop gets breakpoints in this many first iterations, and in the last iteration. Each breakpoint
 * costs a run, and the iterations in between resemble each other.
 */
const FIRST_ITERATIONS = 2;

/** In `reads` and `writes`, the table `ANY` stands for every table of its service. Ignored tables are left out. */
export interface Step {
  readonly statement: ObservedStatement;
  /** Which of the request's statements with this name it is, counted from 1. */
  readonly occurrence: number;
  readonly reads: readonly TableRef[];
  /** The tables that the statement may write. A commit counts as writing all that its transaction has written. */
  readonly writes: readonly TableRef[];
}

export function tablesOverlap(tables: readonly TableRef[], otherTables: readonly TableRef[]): boolean {
  return tables.some((table) => otherTables.some((otherTable) => mayBeSameTable(table, otherTable)));
}

function mayBeSameTable(a: TableRef, b: TableRef): boolean {
  if (a.service !== b.service) return false;
  return a.table === b.table || a.table === ANY || b.table === ANY;
}

export function listSteps(run: Observation, position: number, profile: AppProfile): Step[] {
  const cascadeTables = listCascadeTables(run, profile);
  const countsByName = new Map<string, number>();
  const uncommittedByConnection = new Map<string, readonly TableRef[]>();
  return listStatements(run, position).map((statement) => {
    const { service, name, continues, footprint } = statement;
    const occurrence = (countsByName.get(name) ?? 0) + 1;
    countsByName.set(name, occurrence);

    const directWrites = listComparedTables(service, footprint.mayWrite, profile);
    // It is unknown which write has caused a cascade, so every write counts as its cause.
    const writes = directWrites.length === 0 ? [] : [...directWrites, ...cascadeTables];
    // A statement that continues a transaction adds to the writes that the transaction has made so far.
    const connection = toConnectionKey(statement);
    const uncommitted = continues ? (uncommittedByConnection.get(connection) ?? []) : [];
    uncommittedByConnection.set(connection, listTables([...uncommitted, ...writes]));

    const reads = listComparedTables(service, footprint.mayRead, profile);
    return { statement, occurrence, reads, writes: isCommit(statement) ? uncommitted : writes };
  });
}

/** Returns the tables that have changed although no statement names them, as with `ON DELETE CASCADE`. */
function listCascadeTables(run: Observation, profile: AppProfile): TableRef[] {
  const namedTables = listTables(
    run.sent.flatMap(({ service, footprint }) => listComparedTables(service, footprint.mayWrite, profile)),
  );
  const changes = profile.ignored
    .removeIgnoredData(run.changes)
    .filter((change) => !profile.queues.isQueueTable(change));
  return listTables(changes).filter((table) => !tablesOverlap([table], namedTables));
}

/** Returns those of the service's tables that the target's `ignore` does not name. */
function listComparedTables(service: string, tables: readonly string[], { ignored }: AppProfile): TableRef[] {
  return tables
    .filter((table) => table === ANY || !ignored.isIgnored(table))
    .map((table) => ({ service, table }));
}

/**
 * Returns breakpoints for the steps. A batch of statements gets only one breakpoint, and a loop only a few.
 *
 * @param options.isInside whether to pause each statement between its write and its automatic commit
 */
export function toBreakpoints(steps: readonly Step[], { isInside = false } = {}): Breakpoint[] {
  // The proxy holds back whole chunks of bytes, so statements that a driver sends in one chunk are held together.
  const batches = Map.groupBy(steps, ({ statement: { service, connection, bytes } }) =>
    [service, connection, bytes].join(),
  );
  const firstOfEachBatch = [...batches.values()].map(([step]) => step);
  const loops = Map.groupBy(firstOfEachBatch, ({ statement }) => statement.name);
  return [...loops.values()].flatMap(pickIterations).map(({ statement, occurrence }) => ({
    service: statement.service,
    template: statement.template,
    name: statement.name,
    isJob: statement.isJob,
    occurrence,
    isInside,
    isRead: isRead(statement),
    isClaim: isClaim(statement),
  }));
}

function pickIterations(loop: readonly Step[]): Step[] {
  return loop.filter((_, index) => index < FIRST_ITERATIONS || index === loop.length - 1);
}
