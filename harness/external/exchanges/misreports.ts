/**
 * Compares what a client function has reported with its exchanges, and finds two contradictions: a success although
 * every request failed (unless a cache explains the result), and a refusal although the deciding request was sent and
 * got no response. The *deciding* request is the one write by which an operation takes effect.
 *
 * After one contradiction, the function's successes and refusals that follow a 5xx status are suspect too, because it
 * probably mishandles those errors as well. A 5xx status alone proves nothing, since a server may give it any meaning.
 *
 * This file also reports calls that a driver has sent twice (../driver-retries.ts).
 */
import { type Json, canonical, equal } from '../../base/json.ts';
import { atFunction } from '../../base/mistake.ts';
import { formatList } from '../../base/words.ts';
import type { Completion, Invocation } from '../../client/client.ts';
import type { Signatures } from '../../client/signature.ts';
import {
  type Exchange,
  describeExchange,
  hasData,
  hasResponse,
  hasServerError,
  mayHaveWritten,
  nameRequest,
  withoutRedirects,
} from '../../history/external/exchange.ts';
import type { Misreport } from '../../history/checker.ts';
import { type History, type Operation, callsAt } from '../../history/operation.ts';
import { isRead, withoutFinalMark } from '../../history/reads.ts';
import type { OperationLog } from './operation-log.ts';

/** The first successes of a function show which of its requests decide an operation. */
const SUCCESSES_SAMPLED = 100;
const TIMEOUT = /^no answer|time/i;

const REMEDIES = {
  ok: 'Await each request and let its error propagate from the function, so that the outcome is recorded as unknown.',
  fail:
    'The request may have taken effect. Throw a Refusal only if the system says that nothing happened, and let other ' +
    'errors propagate.',
  once:
    "Turn the driver's retries off, such as with `retryStrategy: null` in ioredis. To test the system together with " +
    "those retries, set `connections: 'kept'`.",
};

type Outcome = 'ok' | 'fail';

/** An operation whose outcome no response supports. */
interface Suspect {
  /** The history's index of the invocation. */
  readonly operation: number;
  /** The exchange that contradicts the outcome. Absent if the exchanges only fail to support it, as a 5xx does. */
  readonly contradiction: Exchange | undefined;
}

interface ClientFunction {
  readonly code: unknown;
  successes: number;
  /** The requests that have been the only write of a success, in the words of `nameRequest`. */
  readonly deciding: Set<string>;
  readonly suspects: Record<Outcome, Suspect[]>;
}

export class MisreportDetector {
  readonly #signatures: Signatures;
  readonly #concurrency: number;
  readonly #functions = new Map<string, ClientFunction>();
  readonly #driverRetries: { readonly operation: number; readonly f: string }[] = [];

  constructor(signatures: Signatures, concurrency: number) {
    this.#signatures = signatures;
    this.#concurrency = concurrency;
  }

  /** Call when the function `code` has ended, before later events change the log. */
  add({ f, value }: Invocation, completion: Completion, log: OperationLog, code: unknown): void {
    const { operation } = log;
    const exchanges = withoutRedirects(log.exchanges);
    if (completion.type === 'info' || operation === undefined || exchanges.length === 0) return;
    const record = this.#functions.getOrInsertComputed(f, () => ({
      code,
      successes: 0,
      deciding: new Set<string>(),
      suspects: { ok: [], fail: [] },
    }));
    if (completion.type === 'ok' && exchanges.some(hasUsableResponse)) {
      if (record.successes < SUCCESSES_SAMPLED) noteDecidingRequest(record, exchanges);
      record.successes++;
      return;
    }
    // An exchange that the log has left out might support the outcome.
    if (log.omitted !== 0) return;
    if (completion.type === 'fail') {
      const write = findUnconfirmedWrite(exchanges);
      if (write === undefined) return;
      // A copy, because a late response would change the exchange.
      record.suspects.fail.push({ operation, contradiction: hasResponse(write) ? undefined : { ...write } });
    } else if (!hasData(completion.value, value)) {
      // A result with data is not suspect: the function must have got it from somewhere that is not recorded.
      const haveAllFailed = exchanges.every(
        (exchange) => exchange.error !== undefined && !hasResponse(exchange),
      );
      record.suspects.ok.push({ operation, contradiction: haveAllFailed ? exchanges.at(-1) : undefined });
    }
  }

  addDriverRetry(operation: number, f: string): void {
    this.#driverRetries.push({ operation, f });
  }

  /** @param readHistory is called only if there are suspects, because it unpacks the history */
  conclude(readHistory: () => History): Misreport[] {
    const misreports = this.#listFalseOutcomes(readHistory);
    return this.#driverRetries.length === 0 ? misreports : [...misreports, this.#reportDriverRetries()];
  }

  #reportDriverRetries(): Misreport {
    const names = formatList([...new Set(this.#driverRetries.map(({ f }) => `"${f}"`))]);
    return {
      operations: this.#driverRetries.map(({ operation }) => operation),
      reported: 'once',
      isCertain: false,
      sentence: `The client's driver retried ${names} after lost responses, so a call may take effect twice.`,
      remedy: REMEDIES.once,
    };
  }

  #listFalseOutcomes(readHistory: () => History): Misreport[] {
    return [...this.#functions].flatMap(([f, record]) =>
      (['ok', 'fail'] as const).flatMap((type) => {
        if (record.suspects[type].every(({ contradiction }) => contradiction === undefined)) return [];
        return this.#buildMisreport(f, record, type, readHistory()) ?? [];
      }),
    );
  }

  /** Reports all suspects of this function and outcome, if one of them has a contradiction that nothing explains. */
  #buildMisreport(f: string, record: ClientFunction, type: Outcome, history: History): Misreport | undefined {
    const operations = record.suspects[type].map(({ operation }) => operation);
    // The history may have another outcome, if the harness gave up on the operation before the function ended.
    const calls = callsAt(operations, history).filter(({ completion }) => completion?.type === type);
    const recorded = new Set(calls.map(({ invoke }) => invoke.index));
    const suspects = record.suspects[type].filter(({ operation }) => recorded.has(operation));
    const cached = type === 'ok' ? this.#findCachedResults(f, recorded, history) : new Set();
    const proofs = suspects.flatMap(({ operation, contradiction: exchange }) => {
      if (exchange === undefined) return [];
      const isExplained = type === 'ok' ? cached.has(operation) : !record.deciding.has(nameRequest(exchange));
      return isExplained ? [] : { operation, exchange };
    });
    // A timeout shows the bug more plainly than a lost connection does.
    const example = proofs.find(({ exchange }) => TIMEOUT.test(exchange.error ?? '')) ?? proofs.at(0);
    if (example === undefined) return undefined;
    const [{ invoke }] = callsAt([example.operation], history);
    // In another protocol, the bytes may have been a handshake, or a driver may have sent them again unseen.
    const isHttp = example.exchange.traffic === undefined;
    const reported =
      type === 'ok' ? 'a success that no node can have given' : 'a refusal that no node has given';
    return {
      operations: [...new Set([example.operation, ...recorded])],
      reported: type,
      isCertain: this.#isAlwaysWrong(f, invoke, type) && isHttp,
      sentence:
        `The client's function "${f}"${atFunction(record.code)} reported ${reported}: ` +
        `${describeExchange(example.exchange)}.`,
      remedy: REMEDIES[type],
    };
  }

  /**
   * A poll may return nothing after a timeout, and a read that timed out may count as refused. So only a success of a
   * read or a plain write (one with an argument and no result), or a refusal of a plain write, is always wrong.
   */
  #isAlwaysWrong(f: string, invoke: Operation, type: Outcome): boolean {
    const signature = Object.hasOwn(this.#signatures, f) ? this.#signatures[f] : undefined;
    const hasResult = signature?.returns !== undefined;
    if (type === 'fail') return signature?.value !== undefined && !hasResult;
    return isRead(invoke) || (hasArgument(invoke) && !hasResult);
  }

  /**
   * The suspect reads whose result a cache may have kept: it is the latest result for that key in the whole run, in the
   * same thread, or at the same node.
   */
  #findCachedResults(f: string, suspects: ReadonlySet<number>, history: History): Set<number> {
    const cached = new Set<number>();
    const latest = new Map<string, Json>();
    const invocations = new Map<Operation['process'], Operation>();
    for (const entry of history) {
      if (entry.f !== f || typeof entry.process !== 'number') continue;
      if (entry.type === 'invoke') invocations.set(entry.process, entry);
      const invoke = invocations.get(entry.process);
      if (entry.type !== 'ok' || invoke === undefined || hasArgument(invoke)) continue;
      const key = canonical(entry.key ?? null);
      const thread = entry.process % this.#concurrency;
      const caches = ['run', thread, entry.node].map((owner) => `${owner} ${key}`);
      if (!suspects.has(invoke.index)) for (const cache of caches) latest.set(cache, entry.value);
      else if (caches.some((cache) => latest.has(cache) && equal(latest.get(cache) ?? null, entry.value)))
        cached.add(invoke.index);
    }
    return cached;
  }
}

function hasArgument({ value }: Operation): boolean {
  return withoutFinalMark(value) !== null;
}

function hasUsableResponse(exchange: Exchange): boolean {
  return hasResponse(exchange) && !hasServerError(exchange);
}

/** The last request sent, if it may have written, got no response or a 5xx status, and no other write succeeded. */
function findUnconfirmedWrite(exchanges: readonly Exchange[]): Exchange | undefined {
  const last = exchanges.findLast(({ isSent }) => isSent);
  if (last === undefined || !mayHaveWritten(last) || hasUsableResponse(last)) return undefined;
  return countAcceptedWrites(exchanges) === 0 ? last : undefined;
}

/** An exchange in another protocol than HTTP counts once for each of its round trips. */
function countAcceptedWrites(exchanges: readonly Exchange[]): number {
  const accepted = exchanges.filter(isAcceptedWrite);
  return accepted.reduce((count, { traffic }) => count + (traffic?.roundTrips ?? 1), 0);
}

function isAcceptedWrite(exchange: Exchange): boolean {
  return mayHaveWritten(exchange) && hasResponse(exchange) && (exchange.status ?? 0) < 300;
}

/** Only a sole write counts. If an early write of a transaction gets no response, a refusal is still true. */
function noteDecidingRequest({ deciding }: ClientFunction, exchanges: readonly Exchange[]): void {
  const write = exchanges.find(isAcceptedWrite);
  if (write !== undefined && countAcceptedWrites(exchanges) === 1) deciding.add(nameRequest(write));
}
