/**
 * Finds and replaces the slots of a recorded request: the values in its path, query, custom `x-` headers, and JSON or
 * form body. A body is edited as text, so all other bytes stay as they are, and large ids are not rounded.
 */
import { attempt } from '../../../../base/attempt.ts';
import { namesSecretHeader } from '../../../../base/passwords.ts';
import { toRoute } from '../../../../databases/route.ts';
import type { SentRequest } from '../../record/exchange.ts';

/** A string or a number in JSON. It captures a string with its quotes, and the colon that follows if it is a key. */
const JSON_TOKEN = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|-?\d[\d.e+-]*/gi;
const JSON_INTEGER = /^-?(?:0|[1-9]\d*)$/;
/** Captures `/a/1` and `?to=2` in `/a/1?to=2`. */
const PATH_AND_QUERY = /^([^?]*)(\?.*)?$/s;
/** Captures the name and the value of each field in `?a=1&b=2`. */
const FORM_FIELD = /([^?&=]+)=([^&]*)/g;
/** A value of this length is taken to mean the same wherever it stands. A short `1` may be an id and also an amount. */
const UNIQUE_VALUE_LENGTH_MIN = 8;

export interface Slot {
  /**
   * The name of the field or header, or for a part of the path, the part before it followed by `/:id`. Labels appear in
   * the names of findings, which must be the same in every run, so ids within a label are replaced by `:id`.
   */
  readonly label: string;
  /** The decoded value. */
  readonly value: string;
}

/** Returns the new value for the field with this name, which may be the old value. */
type RewriteField = (name: string, value: string) => string;

export function listSlots(request: SentRequest): Slot[] {
  const slotsByLabelAndValue = new Map<string, Slot>();
  rewriteSlots(request, (slot) => {
    slotsByLabelAndValue.set(`${slot.label}\n${slot.value}`, slot);
    return slot.value;
  });
  return [...slotsByLabelAndValue.values()];
}

/** Gives slots their new values. A long value is replaced wherever it occurs, and a short one only under its label. */
export function replaceSlots(request: SentRequest, newValues: ReadonlyMap<Slot, string>): SentRequest {
  return rewriteSlots(request, ({ label, value }) => {
    for (const [slot, newValue] of newValues) {
      const isSamePlace = slot.label === label || value.length >= UNIQUE_VALUE_LENGTH_MIN;
      if (slot.value === value && isSamePlace) return newValue;
    }
    return value;
  });
}

export function rewriteSlots(
  { method, path, headers, body }: SentRequest,
  rewrite: (slot: Slot) => string,
): SentRequest {
  const rewriteField: RewriteField = (name, value) => rewrite({ label: toRoute(name), value });
  const [, pathname, query = ''] = PATH_AND_QUERY.exec(path) ?? [];
  const newPathname = rewritePathname(pathname, rewriteField);
  const newHeaders = rewriteHeaders(headers, rewriteField);
  return {
    method,
    path: newPathname + rewriteForm(query, rewriteField),
    headers: newHeaders,
    body: rewriteBody(body, headers, rewriteField),
  };
}

function rewritePathname(pathname: string, rewriteField: RewriteField): string {
  const segments = pathname.split('/');
  const newSegments = segments.map((segment, index) => {
    if (segment === '') return segment;
    const previousSegment = segments[index - 1] ?? '';
    return rewriteUrlEncoded(segment, (value) => rewriteField(`${previousSegment}/:id`, value));
  });
  return newSegments.join('/');
}

/** Only custom headers, such as `x-team`, have slots. `sendAs` exchanges credentials as a whole. */
function rewriteHeaders(headers: SentRequest['headers'], rewriteField: RewriteField): SentRequest['headers'] {
  const entries = Object.entries(headers).map(([name, value]) => {
    const hasSlot = name.startsWith('x-') && !namesSecretHeader(name);
    return [name, hasSlot ? rewriteField(name, value) : value] as const;
  });
  return Object.fromEntries(entries);
}

/** A body that is compressed, or is neither a form nor JSON, has no slots. */
function rewriteBody(body: Buffer, headers: SentRequest['headers'], rewriteField: RewriteField): Buffer {
  const { 'content-type': type = '', 'content-encoding': encoding = '' } = headers;
  if (encoding !== '') return body;
  const text = String(body);
  if (type.includes('urlencoded')) return Buffer.from(rewriteForm(text, rewriteField));
  // The content decides, because a client may send JSON without declaring it.
  const isJson = attempt(() => JSON.parse(text) as unknown) !== undefined;
  return isJson ? Buffer.from(rewriteJson(text, rewriteField)) : body;
}

/** Each value is named after the last key before it, so the items of an array share the array's key. */
function rewriteJson(text: string, rewriteField: RewriteField): string {
  let lastKey = '';
  return text.replaceAll(JSON_TOKEN, (token, quoted: string | undefined, colon: string | undefined) => {
    const value = quoted === undefined ? token : (JSON.parse(quoted) as string);
    if (colon !== undefined) {
      lastKey = value;
      return token;
    }
    const newValue = rewriteField(lastKey, value);
    if (newValue === value) return token;
    const staysNumber = quoted === undefined && JSON_INTEGER.test(newValue);
    return staysNumber ? newValue : JSON.stringify(newValue);
  });
}

/** Rewrites a query, or the body of a form. In both, `+` stands for a space. */
function rewriteForm(text: string, rewriteField: RewriteField): string {
  return text.replaceAll(FORM_FIELD, (_, name: string, encoded: string) => {
    const newEncoded = rewriteUrlEncoded(encoded.replaceAll('+', '%20'), (value) =>
      rewriteField(name, value),
    );
    return `${name}=${newEncoded}`;
  });
}

/** An unchanged value keeps its original encoding. */
function rewriteUrlEncoded(encoded: string, rewriteValue: (value: string) => string): string {
  const value = attempt(() => decodeURIComponent(encoded)) ?? encoded;
  const newValue = rewriteValue(value);
  return newValue === value ? encoded : encodeURIComponent(newValue);
}
