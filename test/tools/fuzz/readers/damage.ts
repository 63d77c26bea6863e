/** Damages files for the fuzzer of readers, as editors, crashes and careless programs do. */
import { gzipSync } from 'node:zlib';
import type { Random } from '../../../../harness/base/random.ts';

const MARKS = Array.from('{}[]()"\\,:;#-+.0eN \t\n');
// prettier-ignore
const TOKENS = [
  'nil', 'null', 'true', '-0', '-1', '007', '1.5', '1e999', '4294967296', '9007199254740993', '1714557600000000001',
  '0xff', '1/2', '##NaN', '#_', '#a ', '#:a', '#{', '#<', '\\u00', '\\toString', '__proto__', 'constructor', 'invoke',
  'info', 'nemesis', 'history', '[]', '{}', '""', 'ü', '\u2028',
];
const NESTINGS = [['[', ']'], ['{"a":', '}'], ['#{', '}'], ['{', ' 1}'], ['#a ', ''], ['#_', ' 1']]; // prettier-ignore

/** Replaces one match of a global pattern. */
function replaced(random: Random, text: string, pattern: RegExp, by: (found: string) => string): string {
  const matches = [...text.matchAll(pattern)];
  if (matches.length === 0) return text;
  const { 0: found, index } = random.pick(matches);
  return text.slice(0, index) + by(found) + text.slice(index + found.length);
}

const DAMAGES: readonly ((random: Random, text: string) => string)[] = [
  (random, text) => text.slice(0, random.int(text.length + 1)),
  (random, text) => replaced(random, text, /[^]/gu, () => random.pick(['', random.pick(MARKS)])),
  (random, text) => replaced(random, text, /\W/gu, (found) => found + random.pick([...MARKS, ...TOKENS])),
  (random, text) => replaced(random, text, /\w+/g, () => random.pick(TOKENS)),
  (random, text) => replaced(random, text, /\d+/g, () => random.pick(TOKENS)),
  (random, text) => replaced(random, text, /^.*\n/gm, (line) => line.repeat(random.pick([0, 2]))),
  (random, text) => random.shuffle(text.split('\n')).join('\n'),
];

/** The text with up to three small changes. */
export function damaged(random: Random, text: string): string {
  let result = text;
  for (let left = random.pick([0, 0, 1, 1, 3]); left > 0; left--)
    result = random.pick(DAMAGES)(random, result);
  return result;
}

/** The text with one part that is very deep or very long. */
export function inflated(random: Random, text: string): string {
  const count = random.pick([40, 490, 50_000]);
  if (random.chance(0.5)) return replaced(random, text, /[^]/gu, (found) => found.repeat(count));
  const [open, close] = random.pick(NESTINGS);
  return replaced(random, text, /\d+/g, (found) => open.repeat(count) + found + close.repeat(count));
}

const SAVINGS: readonly ((text: string) => Buffer)[] = [
  (text) => gzipSync(text),
  (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
  (text) => Buffer.from(`\ufeff${text.replaceAll('\n', '\r\n')}`),
  (text) => Buffer.from(`${text}\0\0\0`),
  (text) => Buffer.from(`History of a run\n${text.replaceAll(/^/gm, '\x1b[32mnode-1  | \x1b[0m')}`),
];

/** The text in an unusual encoding, perhaps with a wrong byte. */
export function savedOddly(random: Random, text: string): Buffer {
  const bytes = random.pick(SAVINGS)(text);
  if (random.chance(0.3)) bytes[random.int(bytes.length)] = random.int(256);
  return bytes;
}
