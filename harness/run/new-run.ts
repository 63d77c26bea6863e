/**
 * Gives a run its directory and its id. This is separate from performing the run (run.ts), because some commands need
 * the directory before the run begins.
 */
import { randomInt } from 'node:crypto';
import { resolve } from 'node:path';
import { createRunDirectory, linkLatest } from '../store/directory.ts';

export interface NewRun {
  readonly directory: string;
  readonly runId: string;
  readonly started: string;
}

/** A run's id ends in up to four random hex digits, in case one process creates two runs in the same millisecond. */
const RUN_ID_SUFFIXES = 0x10000;

/** Creates a run's directory inside `store`, and an id that is unique even among harnesses that start together. */
export function createRun(store: string, targetName: string, seed: string): NewRun {
  const started = new Date();
  const directory = createRunDirectory(resolve(store), targetName, started, seed);
  linkLatest(resolve(store), directory);
  const unique = `${started.getTime().toString(36)}-${process.pid}-${randomInt(RUN_ID_SUFFIXES).toString(16)}`;
  return { directory, runId: `${targetName}-${unique}`, started: started.toISOString() };
}
