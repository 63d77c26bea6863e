/**
 * Hides the secrets in all that splitbrain stores or prints. Each function first learns the secrets that its input
 * names, and then replaces every known value by its placeholder.
 *
 * A value that is not distinctive, such as the password `test`, can be hidden only beside its name. Texts for people
 * get that too. Data for checkers and replays does not, because the same value would then have two spellings.
 */
import { isUtf8 } from 'node:buffer';
import { tryParseJson } from '../attempt.ts';
import { HIDDEN, PLACEHOLDER, hidePasswords, isSecret, mapScalars, mayNameSecret } from '../passwords.ts';
import { learnFromData, learnFromText } from './learn.ts';
import { type Secret, readRevision, replaceKnown } from './registry.ts';

const JSON_STRING = /"[^"\\\n]*(?:\\.[^"\\\n]*)*"/g;

/** The revision of the registry at which the data had no secret. */
const cleanData = new WeakMap<object, number>();
const hiddenStreams = new WeakSet<NodeJS.WritableStream>();

/** A replay must send the workload's own values again (operations.ts), so only reports hide those. */
const inFiles = ({ origin }: Secret): boolean => origin !== 'workload';
const inReports = (): boolean => true;

/** Hides only the known values. For a finished page or program, whose own words must stay as they are. */
export function hideValues(text: string): string {
  return replaceKnown(text, inFiles);
}

/** For a text that people read. */
export function hideText(text: string, hides = inFiles): string {
  // Known values come first, because a pattern may take only a part of one.
  const shown = replaceKnown(text, hides);
  if (!mayNameSecret(shown)) return shown;
  const revision = readRevision();
  learnFromText(shown);
  const hasLearned = revision !== readRevision();
  return hidePasswords(hasLearned ? replaceKnown(shown, hides) : shown);
}

function hideStrings<T>(data: T, hide: (text: string) => string, { byFieldName = false } = {}): T {
  const change = (scalar: string | number, name: string): string | number => {
    const shown = typeof scalar === 'string' ? hide(scalar) : scalar;
    return byFieldName && name !== '' && isSecret(name, String(shown)) ? HIDDEN : shown;
  };
  const revision = readRevision();
  const hidden = mapScalars(data, '', change, hideFieldName);
  // A later text may have named a secret that an earlier one has without a name.
  return (revision === readRevision() ? hidden : mapScalars(data, '', change, hideFieldName)) as T;
}

/** Hides tokens that are keys of a map. A name of letters only is kept: it may be a field of a stored format. */
function hideFieldName(field: string): string {
  return /^[a-zA-Z]*$/.test(field) ? field : hideValues(field);
}

/** For data that checkers or replays read. Returns the data itself if it has no secret. */
export function hideInStored<T>(data: T): T {
  return hideStrings(data, hideStoredText);
}

function hideStoredText(text: string): string {
  learnFromText(text);
  return hideValues(text);
}

/** For the harness's own data. Field names are ignored, because a name such as `resetPassword` may label a count. */
export function hideInTexts<T>(data: T): T {
  return hideStrings(data, hideText);
}

/** For the user's data, in which a field such as `password` has a secret, even if that is a number. */
export function hideInData<T>(data: T): T {
  learnFromData(data);
  return hideStrings(data, hideText, { byFieldName: true });
}

/** For what a report shows. `fields` says whether the data is treated as by `hideInData` or by `hideInTexts`. */
export function hideInReport<T>(data: T, fields: 'user' | 'harness'): T {
  if (cleanData.get(data as object) === readRevision()) return data;
  return hideStrings(data, (text) => hideText(text, inReports), { byFieldName: fields === 'user' });
}

/** For a text from which a failure gets its name. A name must be the same in every run, and a digest is not. */
export function hideInName(text: string): string {
  return hideText(text, inReports).replaceAll(PLACEHOLDER, HIDDEN);
}

/** Like `hideInStored`, for JSON or lines of JSON. It keeps the layout and the digits of large numbers. */
export function hideInJson(json: string, hide: (text: string) => string = hideStoredText): string {
  if (!mayHaveSecret(json)) return json;
  return json.replaceAll(JSON_STRING, (literal, at: number) => {
    const text = literal.includes('\\') ? tryParseJson(literal) : literal.slice(1, -1);
    if (typeof text !== 'string') return literal;
    const isFieldName = json[at + literal.length] === ':';
    const shown = isFieldName ? hideFieldName(text) : hide(text);
    return shown === text ? literal : JSON.stringify(shown);
  });
}

/**
 * For whole lines of a log or a terminal. A line of JSON stays valid.
 *
 * @param isLog whether a program of the user has written the lines, so that the names of their fields count
 */
export function hideInLines(text: string, isLog = true): string {
  if (!mayHaveSecret(text)) return text;
  return text.replaceAll(/[^\n]+/g, (line) => {
    if (!mayHaveSecret(line)) return line;
    const json = /^\s*[[{]/.test(line) ? tryParseJson(line) : undefined;
    if (json === undefined) return hideText(line);
    if (isLog) learnFromData(json);
    return hideInJson(line, hideText);
  });
}

/** For the text of a file, or for whole lines of it. */
export function hideInFile(name: string, text: string): string {
  if (name.endsWith('.log')) return hideInLines(text);
  return /\.jsonl?$/.test(name) ? hideInJson(text) : hideValues(text);
}

/** False if not even a report would hide anything in the text. */
export function mayHaveSecret(text: string): boolean {
  return mayNameSecret(text) || replaceKnown(text, inReports) !== text;
}

/** Says that the file from which this data was read has no secret, which saves the reports a walk through it. */
export function noteClean(data: object): void {
  cleanData.set(data, readRevision());
}

/** Hides the secrets in all text that this stream gets from now on, also from the user's own modules. */
export function hideInStream(stream: NodeJS.WritableStream): void {
  if (hiddenStreams.has(stream)) return;
  hiddenStreams.add(stream);
  const write = stream.write.bind(stream) as (...parameters: unknown[]) => boolean;
  stream.write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
    if (typeof chunk === 'string') return write(hideInLines(chunk, false), ...rest);
    // Latin-1 keeps all other bytes of binary output as they are.
    const encoding = isUtf8(chunk) ? 'utf8' : 'latin1';
    return write(Buffer.from(hideInLines(Buffer.from(chunk).toString(encoding), false), encoding), ...rest);
  };
}
