/** Reads a compose file or a file of variables, in the encodings in which editors save it. */
import { readFileSync, statSync } from 'node:fs';
import { UsageError, messageOf } from '../../base/errors.ts';
import { Utf8Converter, encodingFault } from '../../base/files/encoding.ts';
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
  const converter = new Utf8Converter(file);
  const bytes = Buffer.concat([converter.take(bytesOf(file, refuse)), converter.rest()]);
  const fault = encodingFault(bytes, false);
  // The message of the encoding error is not used: it quotes the line, which may hold a password.
  if (fault !== undefined)
    throw new UsageError(`${file}:${fault.line}: this line is not UTF-8; save the file as UTF-8`);
  return bytes.toString().replaceAll(/\r\n?/g, '\n');
}

function bytesOf(file: string, refuse: Refuse): Buffer {
  try {
    const stats = statSync(file, { throwIfNoEntry: false });
    if (stats?.isFile() !== true)
      throw new Error(stats === undefined ? 'there is no such file' : 'it is not a file');
    if (stats.size > LIMITS.composeFile.most)
      throw new Error(`it is larger than the limit of ${LIMITS.composeFile.words}`);
    return readFileSync(file);
  } catch (error) {
    return refuse(`cannot read ${file}: ${messageOf(error)}`);
  }
}
