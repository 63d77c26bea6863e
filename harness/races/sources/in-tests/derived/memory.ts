/**
 * Remembers a few requests and credentials from earlier tests, as material for derived pairs. They contain credentials,
 * so they are never written to disk.
 */
import { namesSecretHeader } from '../../../../base/passwords.ts';
import { findIdempotencyKey } from '../../../../external/mocks/log.ts';
import type { Field } from '../../record/contents.ts';
import type { SentRequest } from '../../record/exchange.ts';
import type { Sample } from './sample.ts';

/** How many of the latest items are kept. More would give more requests to guess from, and each guess takes time. */
const KEPT_MAX = { writersPerRoute: 4, recentWriters: 12, users: 6, issuedTokens: 24 };
/** A header such as `x-team-id`, which selects data, but not `x-request-id` or `x-trace-id`. */
const ID_HEADER = /^x-.*(?<!request-|trace-)id$/;

/** The headers that tell who sends a request, such as `authorization` and `cookie`. Empty for an anonymous request. */
export type UserHeaders = SentRequest['headers'];

export function findUser({ headers }: SentRequest): UserHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => namesSecretHeader(name)));
}

export const isAnonymous = (request: SentRequest): boolean => Object.keys(findUser(request)).length === 0;

export function sendAs(request: SentRequest, user: UserHeaders): SentRequest {
  const plainHeaders = Object.entries(request.headers).filter(([name]) => !namesSecretHeader(name));
  return { ...request, headers: { ...Object.fromEntries(plainHeaders), ...user } };
}

/** Returns a key that is equal for two requests of a route if they differ only in headers that do not matter. */
export function toRequestKey(request: SentRequest): string {
  const { path, headers, body } = request;
  const ids = Object.entries(headers).filter(([name]) => ID_HEADER.test(name));
  return JSON.stringify([path, findUser(request), findIdempotencyKey(headers), ids, body.toString('base64')]);
}

/** Every list has its latest item first. */
export class RequestMemory {
  /** Writers from any test file, by the name of their route, such as `POST /orders`. No list is empty. */
  readonly writersByRoute = new Map<string, Sample[]>();
  /** Writers from the current test file. */
  recentWriters: Sample[] = [];
  /** The users who have sent requests in the current test file. */
  users: UserHeaders[] = [];
  /** The tokens and cookies that responses have handed out in the current test file, with the names of their fields. */
  issuedTokens: Field[] = [];
  #currentFile = '';

  add(sample: Sample): void {
    const { request, hasWritten, grants } = sample.recorded;
    if (sample.file !== this.#currentFile) this.forgetFile();
    this.#currentFile = sample.file;
    if (!isAnonymous(request))
      this.users = takeDistinct([findUser(request), ...this.users], KEPT_MAX.users, JSON.stringify);
    this.issuedTokens = takeDistinct([...grants, ...this.issuedTokens], KEPT_MAX.issuedTokens, String);
    if (hasWritten) this.#addWriter(sample);
  }

  /** Forgets what is valid only in the current file's data. Call it before a new run, which has fresh databases. */
  forgetFile(): void {
    this.recentWriters = [];
    this.users = [];
    this.issuedTokens = [];
  }

  #addWriter(sample: Sample): void {
    const { name } = sample.recorded;
    this.recentWriters = [sample, ...this.recentWriters].slice(0, KEPT_MAX.recentWriters);
    const writers = [sample, ...(this.writersByRoute.get(name) ?? [])];
    // A test that sends one kind of request many times must not push out the route's other uses. So requests that write
    // different tables or columns are preferred for all places but one.
    const effectsMax = KEPT_MAX.writersPerRoute - 1;
    const withDistinctEffects = takeDistinct(writers, effectsMax, ({ recorded }) => recorded.effect);
    const kept = takeDistinct(
      [...withDistinctEffects, ...writers],
      KEPT_MAX.writersPerRoute,
      ({ recorded }) => toRequestKey(recorded.request),
    );
    this.writersByRoute.set(name, kept);
  }
}

/** Returns the first item for each distinct key, in the original order, and at most `countMax` items. */
export function takeDistinct<Item>(
  items: readonly Item[],
  countMax: number,
  toKey: (item: Item) => string,
): Item[] {
  const groups = Map.groupBy(items, (item) => toKey(item));
  return [...groups.values()].slice(0, countMax).map(([first]) => first);
}
