/** The statements of one request as steps, each with the tables that it may touch, and as breakpoints. */
import { ANY } from '../../databases/footprint.ts';
import { type Breakpoint, type Observation, listStatements } from '../observation/observation.ts';
import type { InTable } from '../observation/state.ts';
import { type ObservedStatement, isClaim, isCommit, isRead } from '../observation/statement.ts';
import type { AppProfile } from '../profile/profile.ts';

/** Of a statement in a loop, the first two and the last are enough. */
const LOOP_HEAD = 2;

/** Tables are written as `service table`. */
export interface Step {
  readonly reads: readonly string[];
  /** Those of a commit are those of its transaction. */
  readonly writes: readonly string[];
  readonly statement: ObservedStatement;
  readonly occurrence: number;
}

export const qualify = ({ service, table }: InTable): string => `${service} ${table}`;
export const meansAnyTable = (name: string): boolean => name.endsWith(` ${ANY}`);

export function overlap(tables: readonly string[], others: readonly string[]): boolean {
  const covers = (name: string, other: string): boolean =>
    meansAnyTable(name) ? other.startsWith(name.slice(0, -1)) : name === other;
  return tables.some((table) => others.some((other) => covers(table, other) || covers(other, table)));
}

export function listSteps(run: Observation, position: number, { ignored, queues }: AppProfile): Step[] {
  const listCompared = (service: string, tables: readonly string[]): string[] =>
    tables.flatMap((table) => (table !== ANY && ignored.hasTable(table) ? [] : qualify({ service, table })));
  const named = [
    ...new Set(run.sent.flatMap(({ service, footprint }) => listCompared(service, footprint.mayWrite))),
  ];
  // Cascades change tables that no statement names.
  const changes = ignored.filter(run.changes).filter((change) => !queues.has(change));
  const unnamed = [...new Set(changes.map(qualify))].filter((table) => !overlap([table], named));
  const counts = new Map<string, number>();
  const uncommitted = new Map<string, readonly string[]>();
  return listStatements(run, position).map((statement) => {
    const { service, name, connection, continues, footprint } = statement;
    const written = listCompared(service, footprint.mayWrite);
    const writes = written.length === 0 ? written : [...written, ...unnamed];
    const occurrence = (counts.get(name) ?? 0) + 1;
    counts.set(name, occurrence);
    const earlier = continues ? (uncommitted.get(`${service} ${connection}`) ?? []) : [];
    uncommitted.set(`${service} ${connection}`, [...new Set([...earlier, ...writes])]);
    const reads = listCompared(service, footprint.mayRead);
    return { statement, occurrence, reads, writes: isCommit(statement) ? earlier : writes };
  });
}

export function toBreakpoints(steps: readonly Step[], isInside = false): Breakpoint[] {
  // Statements that a driver sends in one piece can only be held together.
  const pieces = Map.groupBy(steps, ({ statement: { service, connection, bytes } }) =>
    [service, connection, bytes].join(),
  );
  const firsts = [...pieces.values()].map(([step]) => step);
  return [...Map.groupBy(firsts, ({ statement }) => statement.name).values()]
    .flatMap((loop) => [...loop.slice(0, LOOP_HEAD), ...loop.slice(LOOP_HEAD).slice(-1)])
    .map(({ statement, occurrence }) => {
      const { service, template, name, isJob } = statement;
      return {
        service,
        template,
        name,
        isJob,
        occurrence,
        isInside,
        isRead: isRead(statement),
        isClaim: isClaim(statement),
      };
    });
}
