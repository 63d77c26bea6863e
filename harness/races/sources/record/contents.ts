/**
 * Parses the fields of recorded requests and responses, and the details of GraphQL. This is best effort: a missed value
 * cannot corrupt a race, because a recorded request is always sent again byte for byte.
 */
import { unzipSync } from 'node:zlib';
import { attempt, tryParseJson } from '../../../base/attempt.ts';
import { type Json, asList, isJsonObject, listScalars } from '../../../base/json.ts';
import type { HttpResponse } from '../../../cluster/access.ts';
import type { SentRequest } from './exchange.ts';

export type Field = readonly [name: string, value: string];

/** A small compressed body can expand enormously. A body beyond these 16 MiB is treated as having no fields. */
const UNZIPPED_BYTES_MAX = 16 * 2 ** 20;
/** An error of GraphQL becomes a part of a one-line message, so a long error is cut. */
const ERROR_LENGTH_MAX = 200;
/** Matches the name and the one-line value of a multipart field. A file has further headers, and does not match. */
const MULTIPART_FIELD = /; name="([^"]*)"\r\n\r\n(.*)\r\n/g;
/** Matches the beginning of a GraphQL document, such as `mutation Pay($id: ID) { payOrder` or `{ orders`. */
const GRAPHQL_START = /^\s*(?:query|mutation|subscription|(?=\{))\s*(?<name>\w*)[^{]*\{\s*(?<firstField>\w*)/;
const GRAPHQL_COMMENT = /#.*/g;
/** Matches a URL up to and including its first `?` or `#`, or the whole URL if it has neither. */
const BEFORE_QUERY = /^[^?#]*.?/;

/** Returns the fields of the query string and of the body, which may be JSON, a form or a multipart form. */
export function listRequestFields(request: SentRequest): Field[] {
  const queryFields = listQueryFields(request.path);
  const text = readBody(request);
  const { 'content-type': contentType = '' } = request.headers;
  if (contentType.includes('urlencoded')) return [...queryFields, ...new URLSearchParams(text)];
  const multipartFields = [...text.matchAll(MULTIPART_FIELD)].map(([, name, value]): Field => [name, value]);
  return [...queryFields, ...multipartFields, ...listJsonFields(text)];
}

export function listResponseFields({ headers, text }: HttpResponse): Field[] {
  return [...listQueryFields(String(headers['location'] ?? '')), ...listJsonFields(text)];
}

/** Returns undefined unless the request is GraphQL. An anonymous operation is named after its first field. */
export function findGraphqlOperation({
  path,
  body,
}: SentRequest): { name: string; isMutation: boolean } | undefined {
  const parameters = tryParseJson(body.toString()) ?? Object.fromEntries(listQueryFields(path));
  if (!isJsonObject(parameters)) return undefined;
  const { operationName, query } = parameters as Partial<Record<string, Json>>;
  const name = typeof operationName === 'string' ? operationName : readOperationName(query);
  if (name === undefined || !/^\w*$/.test(name)) return undefined;
  // A persisted query is sent without its text, so it has to count as a possible mutation.
  return { name, isMutation: typeof query !== 'string' || /\bmutation\b/.test(query) };
}

/** GraphQL reports errors with the status 200. Returns the first such error as JSON, or undefined if there is none. */
export function findGraphqlError({ status, text }: HttpResponse): string | undefined {
  const json = status === 200 ? tryParseJson(text) : undefined;
  const error = isJsonObject(json) ? asList(json['errors']).at(0) : undefined;
  return error === undefined ? undefined : JSON.stringify(error).slice(0, ERROR_LENGTH_MAX);
}

function readOperationName(query: Json | undefined): string | undefined {
  if (typeof query !== 'string') return undefined;
  const groups = GRAPHQL_START.exec(query.replaceAll(GRAPHQL_COMMENT, ''))?.groups;
  return groups?.['name'] || groups?.['firstField'];
}

/** Returns '' if a compressed body cannot be unzipped. */
function readBody({ headers, body }: SentRequest): string {
  const { 'content-encoding': encoding = '' } = headers;
  if (encoding === '') return body.toString();
  return attempt(() => unzipSync(body, { maxOutputLength: UNZIPPED_BYTES_MAX }))?.toString() ?? '';
}

/** The fields after a `#` count too, because a redirect can carry a token there. */
function listQueryFields(url: string): Field[] {
  return [...new URLSearchParams(url.replace(BEFORE_QUERY, '').replace('#', '&'))];
}

/** Returns no fields if the text is not JSON, or is nested so deeply that the stack overflows. */
function listJsonFields(text: string): Field[] {
  return attempt(() => listScalars(JSON.parse(text) as Json)) ?? [];
}
