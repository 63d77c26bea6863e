/**
 * Removes invisible characters that editors and consoles add to text: carriage returns, colour codes, zero-width
 * characters. Strings stay unchanged, and lines keep their numbers.
 */
import { isAscii } from 'node:buffer';

const NEWLINE = 0x0a;
const RETURN = 0x0d;
const ESCAPE = 0x1b;

/** Zero-width space, direction marks, word joiner, byte order mark. */
const WITHOUT_WIDTH = /[\u200b\u200e\u200f\u2060\ufeff]/g;
/** No-break spaces, which JSON does not allow between values. */
const NO_BREAK = /[\u00a0\u202f]/g;
const INVISIBLE = ['\u200b', '\u200e', '\u200f', '\u2060', '\ufeff', '\u00a0', '\u202f'].map((character) =>
  Buffer.from(character),
);

/** A quote, a character behind a backslash, or the text up to these or to the end of its line. */
const PART = /\\[^]|["\n]|[^"\\\n]+/g;

export function withoutUnseen(lines: Buffer): Buffer {
  const plain = isAscii(lines) || !INVISIBLE.some((character) => lines.includes(character));
  if (plain && !lines.includes(ESCAPE)) return lines;
  const text = lines.toString();
  let cleaned = '';
  let copied = 0;
  let isInString = false;
  for (const { 0: part, index } of text.matchAll(PART)) {
    if (part === '"') isInString = !isInString;
    else if (part.endsWith('\n')) isInString = false;
    else if (!isInString && /[^\t -~]/.test(part)) {
      cleaned += text.slice(copied, index) + withoutUnseenIn(part);
      copied = index + part.length;
    }
  }
  return Buffer.from(cleaned + text.slice(copied));
}

function withoutUnseenIn(text: string): string {
  const { stripVTControlCharacters } = process.getBuiltinModule('node:util');
  // Node takes quadratic time for many codes that never end, so it gets them one by one.
  const parts = text
    .split('\x1b')
    .map((part, at) => stripVTControlCharacters(at === 0 ? part : `\x1b${part}`));
  return parts.join('').replace(WITHOUT_WIDTH, '').replace(NO_BREAK, ' ');
}

/**
 * Ends each line with a newline only. Windows adds a carriage return; old Macs used the carriage return alone.
 *
 * @param whole whether the bytes are the whole text, so that it has no other line ends
 * @param into where to write, which may be `bytes` itself; by default a new buffer
 */
export function withNewlines(bytes: Buffer, whole: boolean, into?: Buffer): Buffer {
  if (!bytes.includes(RETURN)) return bytes;
  const newline = bytes.indexOf(NEWLINE);
  const hasMacLineEnds =
    whole && (newline === -1 || newline === bytes.length - 1) && bytes[newline - 1] !== RETURN;
  const lines = into ?? Buffer.allocUnsafe(bytes.length);
  let length = 0;
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at];
    const next = bytes[at + 1] ?? NEWLINE;
    if (byte !== RETURN) lines[length++] = byte;
    else if (hasMacLineEnds) lines[length++] = NEWLINE;
    else if (next !== NEWLINE && next !== RETURN) lines[length++] = byte;
  }
  return lines.subarray(0, length);
}
