/**
 * What the harness (watch.ts) and the guards in other processes agree on. They talk through files, because a guard
 * must decide in the middle of a system call.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { type FileChange, type FileRules, type Ruling, judgeChange, toDatabasePath } from './rules.ts';

// Saved at load time, because the tests may mock `fs` later.
const { appendFileSync, existsSync, readFileSync } = fs;

export const FILE_NAMES = {
  phase: 'files-phase',
  writes: 'files-written',
  guarded: 'files-guarded',
  loaded: 'files-loaded',
};

/** Without a phase, as while a test prepares its files, the guards let everything pass. */
export interface Phase {
  readonly rules: FileRules;
  /** Whether forbidden changes are stopped. Otherwise they are only reported. */
  readonly stops: boolean;
  /** The processes that serve requests. Any other may `extend` its output, as a test reporter does. Default: all. */
  readonly servingPids?: readonly number[] | undefined;
}

/** A forbidden change. */
export interface WriteReport {
  readonly path: string;
  readonly isStopped: boolean;
  /** The routes of the trial that has sent the copy, if the guard knows the copy. */
  readonly routes?: readonly string[] | undefined;
}

export function readPhase(directory: string): Phase | undefined {
  const file = join(directory, FILE_NAMES.phase);
  return existsSync(file) ? attempt(() => JSON.parse(readFileSync(file, 'utf8')) as Phase) : undefined;
}

interface Caller extends Pick<WriteReport, 'routes'> {
  readonly directory: string;
  readonly phase: Phase;
  readonly findPid: () => number;
}

/** Judges the changes of one call, reports those that are forbidden, and returns what to do with the call. */
export function checkCall(
  changes: readonly FileChange[],
  { directory, phase, findPid, routes }: Caller,
): Ruling {
  const { rules, stops, servingPids } = phase;
  let ruling: Ruling = 'allow';
  for (const change of changes) {
    const changeRuling = judgeChange(change, rules);
    if (changeRuling === 'skip' && stops) ruling = 'skip';
    if (changeRuling !== 'forbid') continue;
    const isReporterOutput = change.action === 'extend' && servingPids?.includes(findPid()) === false;
    if (isReporterOutput) continue;
    const report: WriteReport = { path: toDatabasePath(change.path), isStopped: stops, routes };
    addLine(directory, 'writes', report);
    return stops ? 'forbid' : 'allow';
  }
  return ruling;
}

/** What each line of the guards' files holds. */
export interface Lines {
  readonly writes: WriteReport;
  /** A file that was opened through a module which the preloaded script guards. */
  readonly guarded: string;
  /** The id of a process of a recorded application that has loaded the script. */
  readonly loaded: number;
}

/** The directory is gone if a process outlives its run. */
export function addLine<Name extends keyof Lines>(directory: string, name: Name, entry: Lines[Name]): void {
  attempt(() => appendFileSync(join(directory, FILE_NAMES[name]), `${JSON.stringify(entry)}\n`));
}
