/** Reads a compose file or a file of variables. */
import { statSync } from 'node:fs';
import { attempt } from '../../base/attempt.ts';
import { UsageError } from '../../base/errors.ts';
import { readText as readAnyText } from '../../base/read-text.ts';
import { LIMITS } from '../../base/limits.ts';

/** Throws a UsageError that says where the problem is. */
export type Refuse = (problem: string) => never;

export function refuseAt(place: string): Refuse {
  return (problem) => {
    throw new UsageError(`${place}: ${problem}`);
  };
}

/** Reads the text, with `\n` as its line ending. `refuse` throws an error located at the field that names the file. */
export function readText(file: string, refuse: Refuse): string {
  const stats = attempt(() => statSync(file)) ?? refuse(`cannot read ${file}: there is no such file`);
  if (!stats.isFile()) refuse(`cannot read ${file}: it is not a file`);
  const { most, words } = LIMITS.composeFile;
  if (stats.size > most) refuse(`cannot read ${file}: it is larger than the limit of ${words}`);
  return readAnyText(file).replaceAll(/\r\n?/g, '\n');
}
