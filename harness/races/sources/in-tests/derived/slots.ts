/** The values that a request sends, and copies of it with other values. All other bytes stay as they are. */
import { attempt } from '../../../../base/attempt.ts';
import { namesSecretHeader } from '../../../../base/passwords.ts';
import { toRoute } from '../../../../databases/route.ts';
import type { SentRequest } from '../../record/exchange.ts';

/** A string, with a colon if it is a key, or a number. Parsing would round large ids. */
const JSON_TOKEN = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|-?\d[\d.e+-]*/gi;
const INTEGER = /^-?(?:0|[1-9]\d*)$/;
/** A longer value means the same wherever it stands. A short value, such as 1, may be an id and also an amount. */
const UNIQUE_LENGTH_MIN = 8;

export interface Slot {
  /** A field, a header, or a part of the path such as `members/:id`. It is a part of names, so it has no ids. */
  readonly label: string;
  readonly value: string;
}

type Rewrite = (slot: Slot) => string;

export function listSlots(request: SentRequest): Slot[] {
  const slots = new Map<string, Slot>();
  rewriteSlots(request, (slot) => {
    slots.set(`${slot.label}\n${slot.value}`, slot);
    return slot.value;
  });
  return [...slots.values()];
}

export function replaceSlots(request: SentRequest, values: ReadonlyMap<Slot, string>): SentRequest {
  return rewriteSlots(request, ({ label, value }) => {
    const equals = [...values].filter(([slot]) => slot.value === value);
    const found = equals.find(([slot]) => slot.label === label || value.length >= UNIQUE_LENGTH_MIN);
    return found?.[1] ?? value;
  });
}

export function rewriteSlots({ method, path, headers, body }: SentRequest, rewrite: Rewrite): SentRequest {
  const map = (name: string, value: string): string => rewrite({ label: toRoute(name), value });
  const [, route, query = ''] = /^([^?]*)(\?.*)?$/s.exec(path) ?? [];
  const segments = route.split('/').map((segment, at, list) => {
    if (segment === '') return segment;
    return rewriteEncoded(segment, (value) => map(`${list[at - 1] ?? ''}/:id`, value));
  });
  const isOwnHeader = (name: string): boolean => name.startsWith('x-') && !namesSecretHeader(name);
  const entries = Object.entries(headers).map(
    ([name, value]) => [name, isOwnHeader(name) ? map(name, value) : value] as const,
  );
  return {
    method,
    path: segments.join('/') + rewriteForm(query, map),
    headers: Object.fromEntries(entries),
    body: rewriteBody(body, headers, map),
  };
}

type MapValue = (name: string, value: string) => string;

function rewriteBody(body: Buffer, headers: SentRequest['headers'], map: MapValue): Buffer {
  const { 'content-type': type = '', 'content-encoding': encoding = '' } = headers;
  if (encoding !== '') return body;
  const text = String(body);
  if (type.includes('urlencoded')) return Buffer.from(rewriteForm(text, map));
  // A client need not declare its JSON.
  return attempt(() => JSON.parse(text) as unknown) === undefined
    ? body
    : Buffer.from(rewriteJson(text, map));
}

function rewriteJson(text: string, map: MapValue): string {
  let key = '';
  return text.replaceAll(JSON_TOKEN, (token, quoted: string | undefined, colon: string | undefined) => {
    const value = quoted === undefined ? token : (JSON.parse(quoted) as string);
    if (colon !== undefined) key = value;
    const mapped = colon === undefined ? map(key, value) : value;
    if (mapped === value) return token;
    return quoted === undefined && INTEGER.test(mapped) ? mapped : JSON.stringify(mapped);
  });
}

function rewriteForm(text: string, map: MapValue): string {
  return text.replaceAll(
    /([^?&=]+)=([^&]*)/g,
    (_, name: string, encoded: string) =>
      `${name}=${rewriteEncoded(encoded.replaceAll('+', '%20'), (value) => map(name, value))}`,
  );
}

function rewriteEncoded(encoded: string, map: (value: string) => string): string {
  const value = attempt(() => decodeURIComponent(encoded)) ?? encoded;
  const mapped = map(value);
  return mapped === value ? encoded : encodeURIComponent(mapped);
}
