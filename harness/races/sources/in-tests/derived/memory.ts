/** What is kept of the requests of earlier tests. It holds credentials, so it stays in memory. */
import { getOrInsert } from '../../../../base/collections.ts';
import { namesSecretHeader } from '../../../../base/passwords.ts';
import { findIdempotencyKey } from '../../../../databases/http/log.ts';
import type { Field } from '../../record/contents.ts';
import type { SentRequest } from '../../record/exchange.ts';
import type { Sample } from './sample.ts';

/** The latest of each kind are kept. */
const KEPT = { ofRoute: 4, writers: 12, users: 6, grants: 24 };

/** The headers that tell who sends a request. */
export type User = SentRequest['headers'];

export function findUser({ headers }: SentRequest): User {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => namesSecretHeader(name)));
}

export function sendAs(request: SentRequest, user: User): SentRequest {
  const others = Object.entries(request.headers).filter(([name]) => !namesSecretHeader(name));
  return { ...request, headers: { ...Object.fromEntries(others), ...user } };
}

/** Equal for requests that only differ in other headers, such as the id of a trace. */
export function identifyRequest(request: SentRequest): string {
  const { path, headers, body } = request;
  const ids = Object.entries(headers).filter(([name]) => /^x-.*(?<!request-|trace-)id$/.test(name));
  return JSON.stringify([path, findUser(request), findIdempotencyKey(headers), ids, body.toString('base64')]);
}

/** All lists have the latest first. */
export class Memory {
  /** By name: requests that have written, in any file. */
  readonly routes = new Map<string, Sample[]>();
  /** These three are of the present file. */
  writers: Sample[] = [];
  users: User[] = [];
  /** The tokens and cookies that responses have handed out. */
  grants: Field[] = [];
  #file = '';

  add(sample: Sample): void {
    const { name, request, hasWritten, grants } = sample.recorded;
    if (sample.file !== this.#file) this.forgetFile();
    this.#file = sample.file;
    const user = findUser(request);
    if (Object.keys(user).length > 0) this.users = keep([user, ...this.users], KEPT.users, JSON.stringify);
    this.grants = keep([...grants, ...this.grants], KEPT.grants, String);
    if (!hasWritten) return;
    this.writers = [sample, ...this.writers].slice(0, KEPT.writers);
    const ofRoute = [sample, ...getOrInsert(this.routes, name, () => [])];
    // A test that sends one request many times must not push out the route's other uses.
    const effects = keep(ofRoute, KEPT.ofRoute - 1, ({ recorded }) => recorded.effect);
    const contents = keep([...effects, ...ofRoute], KEPT.ofRoute, ({ recorded }) =>
      identifyRequest(recorded.request),
    );
    this.routes.set(name, contents);
  }

  /** The next run has fresh databases, in which no position or credential of this run is valid. */
  forgetFile(): void {
    Object.assign(this, { writers: [], users: [], grants: [] });
  }
}

/** The first items that differ. */
export function keep<Item>(items: readonly Item[], count: number, identify: (item: Item) => string): Item[] {
  return [...Map.groupBy(items, (item) => identify(item)).values()].slice(0, count).map(([first]) => first);
}
