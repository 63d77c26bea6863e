/**
 * Runs the SQL that a project's Compose file mounts in /docker-entrypoint-initdb.d, as the image would. Roles,
 * extensions and often the whole schema come from there. The user has not asked for these scripts, and the tests may
 * not need them, so a statement that fails is reported and the rest goes on.
 */
import { messageOf } from '../base/errors.ts';
import { fromHere } from '../base/shell.ts';
import type { InitScriptRun } from '../databases/project-support.ts';
import { readSetupFile } from '../databases/setup-file.ts';
import { SUPPORT } from './databases.ts';
import type { DeclaredServer } from './declared.ts';

/** Returns a sentence for each script that has not run completely. */
export async function runInitScripts(
  server: DeclaredServer,
  connection: Omit<InitScriptRun, 'onError'>,
): Promise<string[]> {
  const run = SUPPORT[server.kind].images?.runInitScript;
  const problems: string[] = [];
  for (const file of server.scripts) {
    const name = fromHere(file);
    const errors: string[] = [];
    try {
      if (file.endsWith('.sh')) throw new Error('it is a shell script for the container');
      if (run === undefined) throw new Error(`${server.product} has no init scripts`);
      const script = readSetupFile(file, name).replaceAll('\r\n', '\n');
      const onError = (index: number, error: unknown): unknown =>
        errors.push(`failed in line ${script.slice(0, index).split('\n').length}: ${messageOf(error)}`);
      await run(script, server, { ...connection, onError });
    } catch (error) {
      errors.push(`was not run: ${messageOf(error)}`);
    }
    if (errors.length > 0) problems.push(`The init script ${name} ${errors[0]}.`);
  }
  return problems;
}
