/**
 * The ways in which an operation can end without success. An *error* says that the system does not work. A *refusal*
 * says that it will not do what was asked, as a shop that is sold out does. A broken system refuses too, so a refusal
 * counts as an *answer* only if the run has seen it before any fault that could break something. The run records that
 * once for each kind, and everything that reads the history agrees on it.
 */
import { type Json, canonical, isJsonObject } from '../base/json.ts';
import type { AllowedErrors } from './checker.ts';
import { messageTemplate } from './failure-name.ts';
import type { Operation } from './operation.ts';

/** The nemesis entry about a refusal that an application gives without faults. Its value is from `refusalKind`. */
export const ANSWER = 'answer';

export type Ending = Pick<Operation, 'process' | 'type' | 'f' | 'error'>;

/**
 * The default shares: of the errors that an external system reports as its own, and of those with another possible
 * cause. All errors of a node program are doubtful, because the simulator loses its messages without any fault.
 */
export const USUAL_ERRORS = { own: 0.1, doubtful: 0.5 };

/** HTTP statuses from 400 to 499, except those that ask for a login or report a timeout. */
const REFUSING_STATUS = /^status 4(?!0[178])\d\d\b/;
/** The ways in which the harness's clients say that a request reached no program. */
const NOT_SENT =
  /^\S+ is down$|^no connection: |^connect E[A-Z]+|^no answer within |^the time of the operation was over$/;
/** How they say that they gave up. */
const TIMEOUT = /^(?:timed out after|no answer within) /;
/** The beginning of the error that the harness records if a client threw. */
export const CLIENT_BUG = 'client threw: ';

export function isTimeout({ error }: Pick<Operation, 'error'>): boolean {
  return typeof error === 'string' && TIMEOUT.test(error);
}

/** Whether the error says that the system could not take the request, whatever its content. */
export function isUnavailable({ error }: Pick<Operation, 'error'>): boolean {
  return typeof error === 'string' && [TIMEOUT, NOT_SENT, /^status 50[234]\b/].some((one) => one.test(error));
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

/** The operation with the status of its failure, or with the message without its values. */
export function describeErrorKind(ending: Ending): string {
  const status = /^status \d+/.exec(errorText(ending.error ?? null))?.[0];
  return `${ending.f}: ${status ?? describeErrorMessage(ending)}`;
}

/** The message without its values. It tells more errors apart than their kind, which may be only a status. */
export function describeErrorMessage({ error = null }: Ending): string {
  return messageTemplate(errorText(error).replace(/^\{(.*)\}$/, '$1'));
}

/** The operation with the status of its refusal, or with the message without its values. */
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
