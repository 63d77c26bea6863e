import type { CheckContext, LogEntry } from '../../harness/history/checker.ts';

export interface LoggedEntry {
  readonly node: string;
  readonly entry: LogEntry;
}

export function listLogged(logs: CheckContext['logs'], event: string): LoggedEntry[] {
  return Object.entries(logs).flatMap(([node, log]) =>
    log.filter((entry) => entry.event === event).map((entry) => ({ node, entry })),
  );
}
