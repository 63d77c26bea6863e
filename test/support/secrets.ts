/** Makes secrets to plant, and searches files for them, also within compressed data and base64. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { attempt } from '../../harness/base/attempt.ts';
import { listFiles } from '../../harness/store/list.ts';

const half = fc.stringMatching(/^[a-z]{3}\d[A-Z]{3}\d[a-zA-Z\d]{1,9}$/);

/** Two random words, which are the same in a URL and in JSON, and characters between them that may not be. */
export const anySecret = (joints = ['', '-', '/', '+', '%', '&', '"', "'", '\\', ' ', '=', 'é', '$1']) =>
  fc.noBias(fc.tuple(half, fc.constantFrom(...joints), half).map((parts) => parts.join('')));

/** A secret that a header, a cookie or a query can have as it is. */
export const anyToken = () => anySecret(['', '-', '_', '.']);

/** The text, and all that can be unpacked from it. Base64 may begin anywhere in a word. */
function unpack(text: string, depth = 2): string[] {
  if (depth === 0) return [text];
  const parts = [...new Set(text.match(/[A-Za-z\d+/]{12,}/g))].flatMap((word) =>
    [0, 1, 2, 3].map((start) => {
      const bytes = Buffer.from(word.slice(start), 'base64');
      return (attempt(() => gunzipSync(bytes)) ?? bytes).toString('latin1');
    }),
  );
  return [text, ...unpack(parts.join('\n'), depth - 1)];
}

/** The names of the secrets of which the text has the beginning or the end. */
export function findInText(text: string, secrets: Readonly<Record<string, string>>): string[] {
  const all = unpack(text).join('\n');
  return Object.keys(secrets).filter(
    (name) => all.includes(secrets[name].slice(0, 8)) || all.includes(secrets[name].slice(-8)),
  );
}

/** `file: name` for each secret in a file below the directory. */
export function findInFiles(directory: string, secrets: Readonly<Record<string, string>>): string[] {
  return listFiles(directory).flatMap((file) =>
    findInText(readFileSync(join(directory, file), 'latin1'), secrets).map((name) => `${file}: ${name}`),
  );
}
