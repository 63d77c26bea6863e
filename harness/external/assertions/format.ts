/**
 * Translates the JSON lines of Antithesis's SDKs into the log entries of our own assertions.
 *
 *     Always, AlwaysOrUnreachable   always
 *     Unreachable                   an always that fails if it runs
 *     Sometimes                     sometimes
 *     Reachable                     a sometimes that is true if it runs
 *
 * An SDK writes each assertion once when it is true, and once when it is false. With `hit: false`, a line only lists an
 * assertion that the program has.
 *
 * A line is not always one record. The SDK for Rust writes a record and its line break separately, so two threads can
 * put their records on one line. In a program's output, a record can follow text that lacked its line break.
 */
import { z } from 'zod';
import { tryParseJson } from '../../base/attempt.ts';
import { type Json, type JsonObject, defined, isJsonObject } from '../../base/json.ts';
import { fromHere } from '../../base/shell.ts';
import { DECLARED, UNREADABLE } from '../../history/assertions.ts';
import type { LogEntry } from '../../history/checker.ts';
import { toLoggable } from '../../node/assertions.ts';

/** The place before an assertion, or before the record that names an SDK. A JSON string has its quotes escaped. */
const RECORD_START = /(?=\{\s*"antithesis_(?:assert|sdk)"\s*:)/;
const OTHER_RECORD = /^\0*(?:\{\s*"antithesis_\w+"\s*:.*)?$/s;
/** A string, a brace, or a number that Python and C++ write though JSON has no form for it. */
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"?|[{}]|-?(?:NaN|Infinity|nan|inf)/gs;

const HEADER = z.object({ antithesis_sdk: z.object({ language: z.object({ name: z.string() }) }) });

const ASSERTION = z.object({
  assert_type: z.enum(['always', 'sometimes', 'reachability']),
  message: z.string(),
  condition: z.custom<Json>().optional(),
  hit: z.boolean(),
  must_hit: z.boolean(),
  // Without their instrumentors, the SDKs for Java and .NET write a placeholder with line 0.
  location: z
    .object({ file: z.string().min(1), begin_line: z.number().positive() })
    .optional()
    .catch(undefined),
  details: z.unknown().optional(),
});

export interface SdkEntry {
  readonly level: LogEntry['level'];
  readonly event: string;
  readonly fields: JsonObject;
}

export class SdkTranslator {
  /** As the first record of the SDK names it. */
  #language: string | undefined;

  /** The entries for the records in a line, and the text that is not from an SDK. */
  translate(line: string): { readonly entries: SdkEntry[]; readonly rest: string } {
    if (!line.includes('"antithesis_')) return { entries: [], rest: line };
    const entries: SdkEntry[] = [];
    let rest = '';
    for (const piece of line.split(RECORD_START)) {
      const length = RECORD_START.test(piece) ? measureObject(piece) : 0;
      if (length > 0) entries.push(...this.#translateRecord(piece.slice(0, length)));
      if (!OTHER_RECORD.test(piece.slice(length))) rest += piece.slice(length);
    }
    return { entries, rest };
  }

  #translateRecord(text: string): SdkEntry[] {
    const json = tryParseJson(text) ?? tryParseJson(text.replaceAll(TOKEN, quoteNumber));
    if (isJsonObject(json) && 'antithesis_sdk' in json) {
      this.#language = HEADER.safeParse(json).data?.antithesis_sdk.language.name;
      return [];
    }
    const { data } = ASSERTION.safeParse(isJsonObject(json) ? json['antithesis_assert'] : undefined);
    if (data === undefined) return [describeUnreadable(text)];
    const needsCondition = data.hit && data.assert_type !== 'reachability';
    const held = needsCondition ? isTrue(data.condition, this.#language) : data.must_hit;
    return held === undefined ? [describeUnreadable(text)] : translateAssertion(data, held);
  }
}

/** The entry for a record that may have been a violation, and so must not vanish. */
export function describeUnreadable(text: string): SdkEntry {
  return { level: 'warn', event: UNREADABLE, fields: { message: toLoggable(text) } };
}

/** The length of the JSON object at the start of the text. The whole length if the object is cut off. */
function measureObject(text: string): number {
  let depth = 0;
  for (const { 0: token, index } of text.matchAll(TOKEN)) {
    if (token === '{') depth++;
    if (token === '}' && --depth === 0) return index + 1;
  }
  return text.length;
}

function quoteNumber(token: string): string {
  return /^["{}]/.test(token) ? token : `"${token}"`;
}

/**
 * The SDKs for Python and JavaScript write a condition as they got it. The two languages disagree about empty lists and
 * objects, and JavaScript leaves out `undefined`. Undefined if the meaning is unknown.
 */
function isTrue(condition: Json | undefined, language: string | undefined): boolean | undefined {
  const isPlain = condition === null || typeof condition === 'boolean' || typeof condition === 'number';
  if (isPlain || language === 'JavaScript') return Boolean(condition);
  if (language !== 'Python' || condition === undefined) return undefined;
  return typeof condition === 'string' ? condition !== '' : Object.keys(condition).length > 0;
}

function translateAssertion(assertion: z.infer<typeof ASSERTION>, held: boolean): SdkEntry[] {
  const { assert_type: type, message: name, hit, must_hit: mustHit, location, details } = assertion;
  const reachabilityKind = mustHit ? 'sometimes' : 'always';
  const kind = type === 'reachability' ? reachabilityKind : type;
  const at = location && `${fromHere(location.file)}:${location.begin_line}`;
  if (hit && held) return [{ level: 'debug', event: kind, fields: { name, held } }];
  if (hit && kind === 'always') {
    const hasDetails = Object.keys(details ?? {}).length > 0;
    const fields = defined({ name, held, at, details: hasDetails ? toLoggable(details) : undefined });
    return [{ level: 'error', event: kind, fields: { ...fields, isFromSdk: true } }];
  }
  return mustHit ? [{ level: 'debug', event: DECLARED, fields: defined({ kind, name, at }) }] : [];
}
