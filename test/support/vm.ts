/** Projects for the tests of the runtime `vm`. They share the user's cache, so the guest boots only once. */
import { execFileSync } from 'node:child_process';
import { cpSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { probeMachine } from '../../harness/external/vm/requirements.ts';
import { ROOT } from './e2e/cli.ts';
import { requirePrograms, skipUnlessRequired } from './programs.ts';

export async function requireVm(test: Mocha.Context): Promise<void> {
  const found = await probeMachine();
  if (!found.available) skipUnlessRequired(test, `no guest can run: ${found.detail}`);
  requirePrograms(test, 'gcc');
}

/** Copies test/fixtures/vm into the directory, and builds its server. Without `syncs`, a power loss drops writes. */
export function buildRegister(directory: string, { syncs }: { syncs: boolean }): void {
  cpSync(join(ROOT, 'test/fixtures/vm'), directory, { recursive: true });
  writeFileSync(join(directory, 'package.json'), '{ "type": "module" }\n');
  execFileSync('gcc', [...(syncs ? ['-DSYNC'] : []), '-o', 'register', 'register.c'], { cwd: directory });
}

/** The files of a run that an exact repetition must give byte for byte. */
export function readRecording(run: string): Record<string, string> {
  const names = globSync(['history.jsonl', 'exchanges.jsonl', 'nodes/*/node.log'], { cwd: run }).sort();
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(run, name), 'utf8')]));
}
