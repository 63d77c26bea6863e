/**
 * Classifies unsuccessful operations as errors, refusals and answers (README.md). A broken system also refuses
 * requests, so a refusal counts as an answer only if the run saw it before any harmful fault. The run records each
 * such kind of refusal in the history, so that all readers classify it alike.
 */
import { type Json, canonical, isJsonObject } from '../base/json.ts';
import type { AllowedErrors } from './checker.ts';
import { messageTemplate } from './failure-name.ts';
import type { Operation } from './operation.ts';

/** The nemesis entry about a refusal that an application gives without faults. Its value is from `refusalKind`. */
export const ANSWER = 'answer';

export type Ending = Pick<Operation, 'process' | 'type' | 'f' | 'error'>;

/**
 * The default for `allowedErrors`. `own` is the share for errors that an external system reports itself. `doubtful` is
 * the share for errors that the network may have caused. That includes every error of a node program, because the
 * simulator drops some messages even without a fault.
 */
export const DEFAULT_ALLOWED_ERRORS = { own: 0.1, doubtful: 0.5 };

/** HTTP statuses from 400 to 499, except those that ask for a login or report a timeout. */
const REFUSING_STATUS = /^status 4(?!0[178])\d\d\b/;
/** The ways in which the harness's clients say that a request reached no program. */
const NOT_SENT =
  /^\S+ is down$|^no connection: |^connect E[A-Z]+|^no answer within |^the time of the operation was over$/;
const TIMEOUT = /^(?:timed out after|no answer within) /;
/** The beginning of the error that the harness records if a client threw. */
export const CLIENT_BUG = 'client threw: ';

export function isTimeout({ error }: Pick<Operation, 'error'>): boolean {
  return typeof error === 'string' && TIMEOUT.test(error);
}

/** Whether the error says that the system could not take the request, whatever its content. */
export function isUnavailable({ error }: Pick<Operation, 'error'>): boolean {
  return (
    typeof error === 'string' &&
    [TIMEOUT, NOT_SENT, /^status 50[234]\b/].some((pattern) => pattern.test(error))
  );
}

export function isClientBug({ error }: Pick<Operation, 'error'>): boolean {
  return typeof error === 'string' && error.startsWith(CLIENT_BUG);
}

/**
 * Whether the operation ended in an error: an unknown outcome, or a failure with a server error. Any other failure,
 * such as a comparison that does not match, is a proper answer of the system.
 */
export function isError({ type, error }: Operation): boolean {
  return type === 'info' || (type === 'fail' && isServerError(error));
}

/** HTTP statuses from 500 on, and Maelstrom's `crash`, as the harness's clients record them. */
export function isServerError(error: Operation['error']): boolean {
  return typeof error === 'string' && /^(status 5\d\d|error 13)\b/.test(error);
}

/** Whether an application has thrown a `Refusal`, or responded with a status such as 409. */
export function isRefusal({ process, type, error }: Ending): boolean {
  if (process === 'nemesis' || typeof error !== 'string') return false;
  if (type === 'info') return REFUSING_STATUS.test(error);
  return type === 'fail' && !isServerError(error) && !NOT_SENT.test(error);
}

/** Like `isRefusal`. It also knows the refusals of node programs, whose errors are objects. */
export function isRefused(completion: Ending): boolean {
  return isRefusal(completion) || (completion.type === 'fail' && typeof completion.error !== 'string');
}

export function errorText(error: Json): string {
  const text = isJsonObject(error) ? (error['type'] ?? error['code'] ?? error['message'] ?? error) : error;
  return typeof text === 'string' ? text : canonical(text);
}

/** Such as `read: status 500`. An error without an HTTP status is described by its message, without values. */
export function describeErrorKind(ending: Ending): string {
  const status = /^status \d+/.exec(errorText(ending.error ?? null))?.[0];
  return `${ending.f}: ${status ?? describeErrorMessage(ending)}`;
}

/** The message without its values. It tells more errors apart than their kind, which may be only a status. */
export function describeErrorMessage({ error = null }: Ending): string {
  return messageTemplate(errorText(error).replace(/^\{(.*)\}$/, '$1'));
}

/** Such as `buy: status 409`. Histories store this text in their `ANSWER` entries. */
export function refusalKind({ f, error }: Ending): string {
  const text = typeof error === 'string' ? error : '';
  return `${f}: ${REFUSING_STATUS.exec(text)?.[0] ?? messageTemplate(text)}`;
}

export function findAllowedShare(allowed: AllowedErrors | undefined, f: string): number | undefined {
  if (typeof allowed !== 'object') return allowed;
  return Object.hasOwn(allowed, f) ? allowed[f] : undefined;
}

/** The refusals that a history has named as answers so far. */
export class Answers {
  readonly #kinds = new Set<unknown>();

  /** Takes the next entry of the history. */
  add({ process, f, value }: Operation): void {
    if (process === 'nemesis' && f === ANSWER) this.#kinds.add(value);
  }

  has(completion: Ending): boolean {
    return this.#kinds.size > 0 && isRefusal(completion) && this.#kinds.has(refusalKind(completion));
  }
}
