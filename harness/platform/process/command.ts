/**
 * Finds the program that a user's command names. A wrong name is then reported before anything starts, instead of as a
 * bare ENOENT for each node.
 */
import { accessSync, constants, existsSync, readSync, statSync } from 'node:fs';
import { isAbsolute, resolve } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import { findOnPath } from '../executable.ts';
import { withFile } from './with-file.ts';

/** The longest `#!` line that Linux reads. */
const FIRST_LINE_BYTES = 256;

/**
 * The absolute path of the program, or a UsageError. As in a shell, a command with a slash is a path, and any other is
 * looked up in PATH.
 *
 * @param base the directory at which a relative path starts
 * @param field names the command in messages
 */
export function resolveCommand(command: string, base: string, field = 'system.command'): string {
  const file = command.includes('/') ? resolve(base, command) : findOnPath(command);
  if (file === undefined || !existsSync(file)) {
    const missing =
      file === undefined ? `there is no program "${command}" on PATH` : `${file} does not exist`;
    throw new UsageError(`${field}: ${missing}; ${remedyFor(command, base)}`);
  }
  const problem = explainUnusable(file);
  if (problem !== undefined) throw new UsageError(`${field}: ${file} ${problem}`);
  return file;
}

function remedyFor(command: string, base: string): string {
  // A path may have spaces too.
  const [first] = command.split(/\s/);
  if (first !== command && (!isAbsolute(first) || canAccess(first, constants.X_OK)))
    return 'give only the program here, and its arguments in `args`';
  if (command.includes('/'))
    return `build it, or correct the path (relative paths are resolved from ${base})`;
  if (existsSync(resolve(base, command))) return `write ./${command} for the file in ${base}`;
  return 'install it, or give its path';
}

function explainUnusable(file: string): string | undefined {
  if (!statSync(file).isFile()) return 'is not a file; name the program itself';
  if (!canAccess(file, constants.X_OK)) return 'is not executable; run chmod +x on it';
  const interpreter = canAccess(file, constants.R_OK) ? readInterpreter(file) : undefined;
  if (interpreter === undefined || canAccess(interpreter, constants.X_OK)) return undefined;
  return `needs ${JSON.stringify(interpreter)}; install that, or correct the first line of the file`;
}

function readInterpreter(file: string): string | undefined {
  const head = Buffer.alloc(FIRST_LINE_BYTES);
  const length = withFile(file, 'r', (descriptor) => readSync(descriptor, head));
  return /^#![ \t]*([^ \t\n]+)/.exec(head.toString('utf8', 0, length))?.[1];
}

function canAccess(file: string, mode: number): boolean {
  try {
    accessSync(file, mode);
    return statSync(file).isFile();
  } catch {
    return false;
  }
}
