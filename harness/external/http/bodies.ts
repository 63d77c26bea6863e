/** Turns the body that a user gives into bytes or a query. */
import { hash } from 'node:crypto';
import { createRequire } from 'node:module';
import { buffer } from 'node:stream/consumers';
import type * as Encoder from 'form-data-encoder';
import { describeValue } from '../../base/mistake.ts';

export interface Content {
  readonly type: string;
  readonly body: string | Uint8Array;
}

/** Not `instanceof`: naming `FormData` loads all of `fetch`. */
const isA = (kind: string, value: unknown): boolean =>
  Object.prototype.toString.call(value) === `[object ${kind}]`;

// In the simulator, `import()` would finish at a moment that the seed does not decide.
const require = createRequire(import.meta.url);
const BYTES = 'application/octet-stream';

/** Undefined for null too, because that is the value of an operation without an argument. */
export async function encodeBody(body: unknown): Promise<Content | undefined> {
  if (body === undefined || body === null) return undefined;
  if (typeof body === 'string') return { type: 'text/plain; charset=utf-8', body };
  if (body instanceof URLSearchParams)
    return { type: 'application/x-www-form-urlencoded', body: body.toString() };
  if (ArrayBuffer.isView(body))
    return { type: BYTES, body: new Uint8Array(body.buffer, body.byteOffset, body.byteLength) };
  if (body instanceof ArrayBuffer) return { type: BYTES, body: new Uint8Array(body) };
  if (body instanceof Blob) return { type: body.type || BYTES, body: await body.bytes() };
  if (isA('FormData', body)) return encodeForm(body as FormData);
  // JSON would silently make `{}` of a promise, a Map or a stream.
  const isData = typeof body !== 'function' && !['Promise', 'Map', 'Set'].some((kind) => isA(kind, body));
  if (isData && !(Symbol.asyncIterator in Object(body)))
    return { type: 'application/json', body: JSON.stringify(body) };
  throw new TypeError(
    `expected plain data, text, bytes, URLSearchParams or FormData as the body, got ${describeValue(body)}`,
  );
}

/** `Response` would pick a random boundary. A hash of the content repeats, and cannot occur within it. */
async function encodeForm(form: FormData): Promise<Content> {
  const { FormDataEncoder } = require('form-data-encoder') as typeof Encoder;
  const boundary = hash('sha1', await buffer(new FormDataEncoder(form, 'draft')));
  const encoder = new FormDataEncoder(form, boundary);
  return { type: encoder.contentType, body: await buffer(encoder) };
}

/** The query that stands for the body of a GET. A list repeats its name. */
export function encodeQuery(body: unknown): string {
  if (body === undefined || body === null) return '';
  if (body instanceof URLSearchParams) return body.toString();
  const pairs = Object.entries(body).flatMap(([name, value]: [string, unknown]) =>
    [value].flat().flatMap((each) => (each === undefined || each === null ? [] : { name, each })),
  );
  if (!isA('Object', body) || pairs.some(({ each }) => typeof each === 'object'))
    throw new TypeError(
      'the body of a GET becomes its query, so expected flat data such as { page: 2 }; ' +
        'options such as { headers } come after the body',
    );
  return new URLSearchParams(pairs.map(({ name, each }) => [name, String(each as unknown)])).toString();
}
