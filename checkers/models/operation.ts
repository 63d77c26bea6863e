/** An operation as a model sees it, without times. */
import type { Json } from '../../harness/base/json.ts';

/** The request and the response of an operation. */
export interface ModelOperation {
  /** The name of the operation, such as `read`. */
  readonly f: string;
  /** The value that the client sent. */
  readonly argument: Json;
  /** The value that the client got back. Undefined if the outcome is unknown. */
  readonly result: Json | undefined;
  /** The key of the operation, if the history has keys. */
  readonly key?: Json;
}
