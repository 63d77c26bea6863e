/** Reads the named values in requests and responses. Only names, neighbours and secrets depend on it, not a replay. */
import { unzipSync } from 'node:zlib';
import { attempt, tryParseJson } from '../../../base/attempt.ts';
import { type Json, isJsonObject, listScalars } from '../../../base/json.ts';
import type { HttpResponse } from '../../../cluster/access.ts';
import type { SentRequest } from './proxy.ts';

export type Field = readonly [name: string, value: string];

const UNZIPPED_BYTES_MAX = 2 ** 24;
const MULTIPART_FIELD = /; name="([^"]*)"\r\n\r\n(.*)\r\n/g;
const OPERATION = /^\s*(query|mutation|subscription|(?=\{))\s*(\w*)[^{]*\{\s*(\w*)/;

export interface Operation {
  readonly name: string;
  readonly isMutation: boolean;
}

/** The fields of the query, and of the body: JSON, a form, or a multipart form. */
export function listRequestFields({ path, headers, body }: SentRequest): Field[] {
  const { 'content-type': type = '', 'content-encoding': encoding = '' } = headers;
  const unzip = (): Buffer => unzipSync(body, { maxOutputLength: UNZIPPED_BYTES_MAX });
  const text = String(encoding === '' ? body : (attempt(unzip) ?? ''));
  const query = listQueryFields(path);
  if (type.includes('urlencoded')) return [...query, ...new URLSearchParams(text)];
  const parts = [...text.matchAll(MULTIPART_FIELD)].map(([, name, value]): Field => [name, value]);
  return [...query, ...parts, ...listJsonFields(text)];
}

/** The fields of a JSON body, and of the query of a redirect. */
export function listResponseFields({ headers, text }: HttpResponse): Field[] {
  return [...listQueryFields(String(headers['location'] ?? '')), ...listJsonFields(text)];
}

/** Undefined unless the request is GraphQL. An operation without a name has that of its first field. */
export function findOperation({ path, body }: SentRequest): Operation | undefined {
  const json = tryParseJson(body.toString()) ?? Object.fromEntries(listQueryFields(path));
  if (!isJsonObject(json)) return undefined;
  const { operationName, query } = json as Partial<Record<string, Json>>;
  const match = typeof query === 'string' ? OPERATION.exec(query.replaceAll(/#.*/g, '')) : null;
  const name = typeof operationName === 'string' ? operationName : match && (match[2] || match[3]);
  if (name === null || !/^\w*$/.test(name)) return undefined;
  // A persisted query has only its name, so it may be a mutation.
  return { name, isMutation: typeof query !== 'string' || /\bmutation\b/.test(query) };
}

/** GraphQL refuses with the status 200. */
export function findGraphqlError({ status, text }: HttpResponse): string | undefined {
  const json = status === 200 ? tryParseJson(text) : undefined;
  const errors = isJsonObject(json) ? json['errors'] : undefined;
  return Array.isArray(errors) && errors.length > 0 ? JSON.stringify(errors[0]).slice(0, 200) : undefined;
}

function listQueryFields(url: string): Field[] {
  return [...new URLSearchParams(url.replace(/^[^?#]*.?/, '').replace('#', '&'))];
}

function listJsonFields(text: string): Field[] {
  // JSON can be nested more deeply than the stack.
  return attempt(() => listScalars(JSON.parse(text) as Json)) ?? [];
}
