/**
 * What the hooks into the test runners share. Jest and Vitest load their extensions from files, so their hooks write a
 * tiny module, which calls back into the preload script through a global symbol.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { HarnessCalls, PreloadSettings } from '../../protocol.ts';

/** The name of the symbol under which hook.ts stores, on `process`, the functions that generated modules call. */
export const FACTORIES_SYMBOL_NAME = 'splitbrain.runners';
/** The source code with which a generated module gets those functions. */
export const FACTORIES_EXPRESSION = `process[Symbol.for('${FACTORIES_SYMBOL_NAME}')]`;

/** What each hook gets: the settings of this run of the tests, and the calls with which it reports to the harness. */
export type Harness = PreloadSettings & Pick<HarnessCalls, 'enterFile' | 'endTest'>;

/** The harness may want only some test files, as when it reproduces a finding. */
export const shouldRunFile = ({ files }: Harness, file: string): boolean =>
  files === undefined || files.includes(file);

/** Recording makes tests slower, so their timeouts are raised. A timeout of 0 stays, because it means no limit. */
export function raiseTimeout({ timeoutMsMin }: Harness, timeoutMs: number): number {
  return timeoutMs ? Math.max(timeoutMs, timeoutMsMin) : timeoutMs;
}

/** Writes a module into the harness's temporary directory, under a name unique to this process. Returns its path. */
export function writeModule({ directory }: Harness, name: string, source: string): string {
  const file = join(directory, `${process.pid}-${name}`);
  writeFileSync(file, source);
  return file;
}

/** A test or a suite, as Jest and node:test represent it. Only the unnamed root suite has no parent. */
export interface TestNode {
  readonly name: string;
  readonly parent?: TestNode | null;
}

/** Returns a title such as `cart > checkout > charges once`, with the names of the test's suites but not the root. */
export const formatTitle = (test: TestNode): string => listNames(test).join(' > ');

function listNames({ name, parent }: TestNode): string[] {
  return parent ? [...listNames(parent), name] : [];
}
