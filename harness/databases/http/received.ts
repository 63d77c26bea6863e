/** How an `httpMock` (app/http-mock.ts) tells the harness what it has received. */
import type { Json } from '../../base/json.ts';

/** Followed by a number: returns the requests from that position on. `DELETE` forgets them, and `POST` adds some. */
export const RECEIVED_PATH = '/_splitbrain/received/';

/** A request that an `httpMock` has received. */
export interface ReceivedRequest<Body = Json> {
  /** The HTTP method, such as `POST`. */
  readonly method: string;
  /** The path without the query, such as `/charges`. */
  readonly path: string;
  /** The parameters of the query. */
  readonly query: Readonly<Record<string, string>>;
  /** The request's headers, by their names in lower case. */
  readonly headers: Readonly<Partial<Record<string, string>>>;
  /** The parsed JSON, or the fields of a URL-encoded form. Any other body is a string, and an empty body is null. */
  readonly body: Body;
  /**
   * All values of each field that occurs several times, such as `{ query: { id: ['1', '2'] } }`. The fields `query` and
   * `body` have only the last value. Absent if no field is repeated.
   */
  readonly repeated?: Readonly<Partial<Record<'query' | 'body', Readonly<Record<string, string[]>>>>>;
}
