/** Reads the named values in requests and responses. Names, neighbours and secrets depend on them; copies do not. */
import { unzipSync } from 'node:zlib';
import { attempt, tryParseJson } from '../../../base/attempt.ts';
import { type Json, asList, isJsonObject, listScalars } from '../../../base/json.ts';
import type { HttpResponse } from '../../../cluster/access.ts';
import type { SentRequest } from './exchange.ts';

export type Field = readonly [name: string, value: string];

const UNZIPPED_BYTES_MAX = 2 ** 24;
const MULTIPART_FIELD = /; name="([^"]*)"\r\n\r\n(.*)\r\n/g;
const OPERATION = /^\s*(query|mutation|subscription|(?=\{))\s*(\w*)[^{]*\{\s*(\w*)/;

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
export function findOperation({
  path,
  body,
}: SentRequest): { name: string; isMutation: boolean } | undefined {
  const json = tryParseJson(body.toString()) ?? Object.fromEntries(listQueryFields(path));
  if (!isJsonObject(json)) return undefined;
  const { operationName, query } = json as Partial<Record<string, Json>>;
  const match = typeof query === 'string' ? OPERATION.exec(query.replaceAll(/#.*/g, '')) : null;
  const name = typeof operationName === 'string' ? operationName : match?.[2] || match?.[3];
  if (name === undefined || !/^\w*$/.test(name)) return undefined;
  // A persisted query has only its name, so it may be a mutation.
  return { name, isMutation: typeof query !== 'string' || /\bmutation\b/.test(query) };
}

/** GraphQL refuses with the status 200. */
export function findGraphqlError({ status, text }: HttpResponse): string | undefined {
  const json = status === 200 ? tryParseJson(text) : undefined;
  const error = isJsonObject(json) ? asList(json['errors']).at(0) : undefined;
  return error === undefined ? undefined : JSON.stringify(error).slice(0, 200);
}

function listQueryFields(url: string): Field[] {
  return [...new URLSearchParams(url.replace(/^[^?#]*.?/, '').replace('#', '&'))];
}

function listJsonFields(text: string): Field[] {
  // JSON can be nested more deeply than the stack.
  return attempt(() => listScalars(JSON.parse(text) as Json)) ?? [];
}
