/**
 * An operation as a model sees it, without times. It has a file of its own because models, their monitors and the
 * calls of a history all use it.
 */
import type { Json } from '../../harness/base/json.ts';

/** The request and the response of an operation. */
export interface ModelOperation {
  readonly f: string;
  /** Value of the invocation. */
  readonly argument: Json;
  /** Value of the completion. Undefined if the operation crashed, because its result is unknown. */
  readonly result: Json | undefined;
  /** The part of the object that the operation concerns, if the history names one. */
  readonly key?: Json;
}
