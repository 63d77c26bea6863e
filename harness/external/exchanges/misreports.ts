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

const REMEDIES = {
  ok: 'Await each request and let its error propagate from the function, so that the outcome is recorded as unknown.',
  fail:
    'The request may have taken effect. Throw a Refusal only if the system says that nothing happened, and let other ' +
    'errors propagate.',
  once:
    "Turn the driver's retries off, such as with `retryStrategy: null` in ioredis. To test the system together with " +
    "those retries, set `connections: 'kept'`.",
};

interface Suspect {
  readonly operation: number;
  /** Present if the exchange contradicts the outcome. Absent if it only fails to support the outcome. */
  readonly contradiction: Exchange | undefined;
}

interface ClientFunction {
  readonly code: unknown;
  successes: number;
  /** The requests that have been the only write of a success, in the words of `nameRequest`. */
  readonly deciding: Set<string>;
  readonly suspects: Record<'ok' | 'fail', Suspect[]>;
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
    if (completion.type === 'fail') {
      const write = findUnconfirmedWrite(exchanges);
      if (write !== undefined && log.omitted === 0)
        record.suspects.fail.push({
          operation,
          contradiction: hasResponse(write) ? undefined : { ...write },
        });
    } else if (exchanges.some(hasProperResponse)) {
      if (record.successes++ < SUCCESSES_SAMPLED) noteDecidingRequest(record, exchanges);
    } else if (log.omitted === 0 && !hasData(completion.value, value)) {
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
    return [...this.#listFalseOutcomes(readHistory), ...this.#listDriverRetries()];
  }

  #listDriverRetries(): Misreport[] {
    if (this.#driverRetries.length === 0) return [];
    const names = formatList([...new Set(this.#driverRetries.map(({ f }) => `"${f}"`))]);
    return [
      {
        operations: this.#driverRetries.map(({ operation }) => operation),
        reported: 'once',
        isCertain: false,
        sentence: `The client's driver retried ${names} after lost responses, so a call may take effect twice.`,
        remedy: REMEDIES.once,
      },
    ];
  }

  #listFalseOutcomes(readHistory: () => History): Misreport[] {
    return [...this.#functions].flatMap(([f, record]) =>
      (['ok', 'fail'] as const).flatMap((type) => {
        if (record.suspects[type].every(({ contradiction }) => contradiction === undefined)) return [];
        return this.#buildMisreport(f, record, type, readHistory()) ?? [];
      }),
    );
  }

  #buildMisreport(
    f: string,
    record: ClientFunction,
    type: 'ok' | 'fail',
    history: History,
  ): Misreport | undefined {
    // The harness may have given up on the operation before the function ended.
    const calls = callsAt(
      record.suspects[type].map(({ operation }) => operation),
      history,
    ).filter(({ completion }) => completion?.type === type);
    const recorded = new Set(calls.map(({ invoke }) => invoke.index));
    const suspects = record.suspects[type].filter(({ operation }) => recorded.has(operation));
    const cached = type === 'ok' ? this.#findCachedResults(f, recorded, history) : new Set();
    const isDeciding = (exchange: Exchange): boolean =>
      type === 'ok' || record.deciding.has(nameRequest(exchange));
    // A timeout shows the mistake more plainly than a lost connection does.
    const isTimeout = ({ contradiction }: Suspect): boolean =>
      /^no answer|time/i.test(contradiction?.error ?? '');
    const first = [...suspects.filter(isTimeout), ...suspects].find(
      ({ operation, contradiction }) =>
        contradiction !== undefined && isDeciding(contradiction) && !cached.has(operation),
    );
    if (first?.contradiction === undefined) return undefined;
    const reported =
      type === 'ok' ? 'a success that no node can have given' : 'a refusal that no node has given';
    const { value, returns } = Object.hasOwn(this.#signatures, f)
      ? this.#signatures[f]
      : { value: undefined, returns: undefined };
    const [{ invoke }] = callsAt([first.operation], history);
    // Some contradictions are legitimate: a poll may return nothing after a timeout, and a read that timed out may
    // count as refused. So only a success of a read or a plain write, or a refusal of a plain write, is always wrong.
    const isAlwaysWrong =
      type === 'ok'
        ? isRead(invoke) || (withoutFinalMark(invoke.value) !== null && returns === undefined)
        : value !== undefined && returns === undefined;
    return {
      operations: [...new Set([first.operation, ...recorded])],
      reported: type,
      // In another protocol, the bytes may have been a handshake, or a driver may have sent them again unseen.
      isCertain: isAlwaysWrong && first.contradiction.traffic === undefined,
      sentence:
        `The client's function "${f}"${atFunction(record.code)} reported ${reported}: ` +
        `${describeExchange(first.contradiction)}.`,
      remedy: REMEDIES[type],
    };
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
      if (entry.type !== 'ok' || invoke === undefined || withoutFinalMark(invoke.value) !== null) continue;
      const key = canonical(entry.key ?? null);
      const caches = ['run', entry.process % this.#concurrency, entry.node].map((owner) => `${owner} ${key}`);
      if (!suspects.has(invoke.index)) for (const cache of caches) latest.set(cache, entry.value);
      else if (caches.some((cache) => latest.has(cache) && equal(latest.get(cache) ?? null, entry.value)))
        cached.add(invoke.index);
    }
    return cached;
  }
}

function hasProperResponse(exchange: Exchange): boolean {
  return hasResponse(exchange) && !hasServerError(exchange);
}

/** The last exchange, if it may have written, has no proper response, and follows no successful write. */
function findUnconfirmedWrite(exchanges: readonly Exchange[]): Exchange | undefined {
  const last = exchanges.findLast(({ isSent }) => isSent);
  if (last === undefined || !mayHaveWritten(last) || hasProperResponse(last)) return undefined;
  return countAcceptedWrites(exchanges) === 0 ? last : undefined;
}

function countAcceptedWrites(exchanges: readonly Exchange[]): number {
  const accepted = exchanges.filter((exchange) => isAcceptedWrite(exchange));
  return accepted.reduce((count, { traffic }) => count + (traffic?.roundTrips ?? 1), 0);
}

function isAcceptedWrite(exchange: Exchange): boolean {
  return mayHaveWritten(exchange) && hasResponse(exchange) && (exchange.status ?? 0) < 300;
}

/** An operation of several writes, such as a transaction, has no effect unless its last write is sent. */
function noteDecidingRequest({ deciding }: ClientFunction, exchanges: readonly Exchange[]): void {
  const write = exchanges.find(isAcceptedWrite);
  if (write !== undefined && countAcceptedWrites(exchanges) === 1) deciding.add(nameRequest(write));
}
