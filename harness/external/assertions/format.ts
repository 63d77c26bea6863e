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
 */
import { z } from 'zod';
import { tryParseJson } from '../../base/attempt.ts';
import { type JsonObject, defined, isJsonObject } from '../../base/json.ts';
import { fromHere } from '../../base/shell.ts';
import { DECLARED } from '../../history/assertions.ts';
import type { LogEntry } from '../../history/checker.ts';
import { toLoggable } from '../../node/assertions.ts';

/** A process that has emptied the file leaves zero bytes before the next line of another process. */
const LINE = /^\0*(\{\s*"antithesis_\w+"\s*:.*)/s;

/** Python and C++ write these numbers in details, and JSON has no form for them. */
const NOT_A_NUMBER = /(?<=[:,[]\s*)-?(?:NaN|Infinity|nan|inf)(?=\s*[,\]}])/g;

const ASSERTION = z.object({
  assert_type: z.enum(['always', 'sometimes', 'reachability']),
  message: z.string(),
  condition: z.boolean(),
  hit: z.boolean(),
  must_hit: z.boolean(),
  location: z
    .object({ file: z.string().min(1), begin_line: z.number() })
    .optional()
    .catch(undefined),
  details: z.unknown().optional(),
});

export interface SdkEntry {
  readonly level: LogEntry['level'];
  readonly event: string;
  readonly fields: JsonObject;
}

/** The entries for a line of an SDK: one or none. Undefined for any other line. */
export function translateSdkLine(line: string): SdkEntry[] | undefined {
  const text = LINE.exec(line)?.[1];
  // A kill may tear a line.
  if (text?.trimEnd().endsWith('}') !== true) return undefined;
  if (!text.includes('"antithesis_assert"')) return [];
  const json = tryParseJson(text) ?? tryParseJson(text.replaceAll(NOT_A_NUMBER, (word) => `"${word}"`));
  const { data } = ASSERTION.safeParse(isJsonObject(json) ? json['antithesis_assert'] : undefined);
  if (data !== undefined) return translate(data);
  // It may be a violation, so it must not vanish.
  return [{ level: 'error', event: 'unknown-sdk-line', fields: { message: toLoggable(text) } }];
}

function translate(assertion: z.infer<typeof ASSERTION>): SdkEntry[] {
  const { assert_type: type, message: name, hit, must_hit: mustHit, location, details } = assertion;
  const isReachability = type === 'reachability';
  const kind = isReachability ? (mustHit ? 'sometimes' : 'always') : type;
  const held = isReachability ? mustHit : assertion.condition;
  const at = location && `${fromHere(location.file)}:${location.begin_line}`;
  if (hit && held) return [{ level: 'debug', event: kind, fields: { name, held } }];
  if (hit && kind === 'always') {
    const hasDetails = Object.keys(details ?? {}).length > 0;
    const fields = defined({ name, held, at, details: hasDetails ? toLoggable(details) : undefined });
    return [{ level: 'error', event: kind, fields: { ...fields, isFromSdk: true } }];
  }
  return mustHit ? [{ level: 'debug', event: DECLARED, fields: defined({ kind, name, at }) }] : [];
}
