/**
 * The guard inside a Node process. It works without the barrier, and can follow a copy's work beyond the end of the
 * race. It misses native code other than the usual drivers of SQLite.
 */
import { syncBuiltinESMExports } from 'node:module';
import { attempt } from '../../base/attempt.ts';
import { type CheckChanges, guardFs } from './fs-calls.ts';
import { addLine, checkCall, readPhase } from './protocol.ts';
import type { FileRules } from './rules.ts';
import { guardSqlite } from './sqlite-calls.ts';

/** A copy on whose behalf the running code works. */
export interface RunningCopy {
  readonly rules: FileRules;
  readonly routes: readonly string[];
}

/** Call it once, before the project's code loads. */
export function guardFiles(
  directory: string,
  findCopy: () => RunningCopy | undefined = () => undefined,
): void {
  // The guard's own reports go through the patched functions too.
  let isChecking = false;
  const withoutChecks = <T>(work: () => T): T => {
    isChecking = true;
    try {
      return work();
    } finally {
      isChecking = false;
    }
  };
  const check: CheckChanges = (listChanges) => {
    if (isChecking) return 'allow';
    return withoutChecks(() => {
      const copy = findCopy();
      const phase = copy === undefined ? readPhase(directory) : { rules: copy.rules, stops: true };
      if (phase === undefined) return 'allow';
      // The call itself rejects bad arguments.
      const changes = attempt(listChanges) ?? [];
      return checkCall(changes, { directory, phase, findPid: () => process.pid, routes: copy?.routes });
    });
  };
  const guardedPaths = new Set<string>();
  const noteGuarded = (path: string): void => {
    if (isChecking || guardedPaths.has(path)) return;
    guardedPaths.add(path);
    withoutChecks(() => addLine(directory, 'guarded', path));
  };
  guardFs(check, noteGuarded);
  guardSqlite(check, noteGuarded);
  // Makes named imports see the patches.
  syncBuiltinESMExports();
}
