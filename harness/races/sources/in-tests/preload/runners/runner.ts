/** What the hooks of all test runners share. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { HarnessCalls, Settings } from '../../protocol.ts';

/** The modules that the runners load find this script by it. */
export const KEY = 'splitbrain.runners';
export const HOOKS = `process[Symbol.for('${KEY}')]`;

export type Runner = Settings & Pick<HarnessCalls, 'enterFile' | 'endTest'>;

export const isWanted = ({ files }: Runner, file: string): boolean => files?.includes(file) !== false;

/** A timeout of 0 stays, because Mocha and Vitest take it for no limit. */
export function raiseTimeout({ timeoutMsMin }: Runner, ms: number): number {
  return ms && Math.max(ms, timeoutMsMin);
}

export function writeModule({ directory }: Runner, name: string, text: string): string {
  const file = join(directory, `${process.pid}-${name}`);
  writeFileSync(file, text);
  return file;
}

export interface Named {
  readonly name: string;
  readonly parent?: Named | null;
}

/** Without the root. */
export function listTitles({ name, parent }: Named): string[] {
  return parent ? [...listTitles(parent), name] : [];
}
