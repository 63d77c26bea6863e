/** How an `httpMock` (app/http-mock.ts) tells the harness what it has received. */
import type { Json } from '../../../base/json.ts';

/** Followed by a number: returns the requests from that position on. `DELETE` forgets them, and `POST` adds some. */
export const RECEIVED_PATH = '/_splitbrain/received/';

/** A request that an `httpMock` has received. */
export interface ReceivedRequest<Body = Json> {
  /** Such as `POST`. */
  readonly method: string;
  /** Without the query, such as `/charges`. */
  readonly path: string;
  /** The parameters of the query. */
  readonly query: Readonly<Record<string, string>>;
  /** By their names in lower case. */
  readonly headers: Readonly<Partial<Record<string, string>>>;
  /** The value of JSON, the fields of a URL-encoded form, null if there is no body, and otherwise the text. */
  readonly body: Body;
  /**
   * All values of each field that the query or the form repeats, such as `{ query: { id: ['1', '2'] } }`.
   * `query` and `body` have only the last value. Absent if no field is repeated.
   */
  readonly repeated?: Readonly<Partial<Record<'query' | 'body', Readonly<Record<string, string[]>>>>>;
}
