/**
 * The bugs of the yardstick, and the servers with a bug in them. A patch goes into a copy of servers/, because a server
 * is not loaded by splitbrain's process in every runtime.
 */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { GivenFault } from '../../../../harness/run/script/schedule.ts';
import { type InSet, readSets } from '../catalogue/sets.ts';
import type { Mistake } from '../catalogue/mistake.ts';
import { applyPatch } from '../catalogue/patch.ts';
import type { Subject } from '../catalogue/search.ts';

export const SOURCES = join(import.meta.dirname, 'servers');

export const SERVERS = ['consensus', 'primary-backup', 'quorum', 'sharded'] as const;

/** The files of its patch are relative to servers/. */
export interface Bug extends Omit<Mistake, 'witness'> {
  readonly target: (typeof SERVERS)[number];
  /** A simulated test in which clients see the bug. */
  readonly witness: {
    /** The checker that fails. Default: `linearizable`. */
    readonly checker?: 'linearizable' | 'isolation' | 'durability' | 'recovery';
    /** Arguments of `splitbrain test`. */
    readonly options: string;
    /** The content of `--schedule`. */
    readonly faults: readonly GivenFault[];
  };
}

export function readBugs(): Promise<(Bug & InSet)[]> {
  return readSets<Bug>(new URL('./', import.meta.url));
}

/** Writes the servers into `directory`, with the patch. Throws a HarnessError if the patch does not apply. */
export function copyServers({ target, patch }: Pick<Bug, 'target' | 'patch'>, directory: string): Subject {
  const removePatch = (): void => cpSync(SOURCES, directory, { recursive: true });
  removePatch();
  writeFileSync(join(directory, 'package.json'), '{ "type": "module" }\n');
  for (const [file, edits] of Map.groupBy(patch, (edit) => edit.file))
    writeFileSync(join(directory, file), applyPatch(file, readFileSync(join(SOURCES, file), 'utf8'), edits));
  return { target: join(directory, target, 'target.ts'), removePatch };
}
