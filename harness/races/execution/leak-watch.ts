/**
 * Finds the transactions that requests leave open. Such a transaction has begun during its request, and stays silent
 * long after the response. That leaves out those of tests, of workers, and of a commit that follows the response.
 *
 * A driver without autocommit leaves a transaction open after each read, and goes on with it in a later request. At the
 * proxy, that looks like a leak until the connection is used again. So a transaction that has only read is put to a
 * test: its trial is repeated, and it is a leak if the application never returns to it, or begins another inside it.
 */
import { ProcessTracer } from '../../external/origins/tracer.ts';
import {
  type ObservedStatement,
  type SentStatement,
  hasFailed,
  hasWritten,
  now,
} from '../observation/statement.ts';
import type { Response } from './send.ts';
import type { Traffic } from './traffic.ts';

/** Twice the connections of the usual pool, and more than the threads of the usual server. */
const REPETITIONS_MAX = 20;
/** As long as any work may go on after a response. */
const SILENCE_MS = 5000;
/** Work that sends statements for longer after the response has not been abandoned. */
const LATE_MS = 1000;

type Statements = readonly ObservedStatement[];

export interface OpenTransaction {
  readonly opener: ObservedStatement;
  readonly last: ObservedStatement;
  /** Whether no later request could go on with it unharmed: it has written, holds a lock, or has failed. */
  readonly isHarmful: boolean;
  /** When it was last used, or its request has responded. */
  readonly silentSinceMs: number;
}

interface Run {
  readonly sent: Statements;
  readonly responses: readonly Response[];
  readonly isStuck: boolean;
  readonly hasTimedOut: boolean;
  readonly openTransactions: readonly OpenTransaction[];
}

const countFailed = ({ responses }: Run): number =>
  responses.filter(({ outcome }) => outcome.type === 'failed').length;
const nameConnection = ({ service, connection }: SentStatement): string => `${service} ${connection}`;
const ends = ({ reading: { kind, control = kind } }: SentStatement): boolean =>
  control === 'commit' || control === 'rollback';
/** `COMMIT; BEGIN` is read as its last part. */
const renews = ({ text }: SentStatement): boolean => /\b(?:commit|rollback)\s*;/i.test(text);

/** Inside a transaction of MySQL, BEGIN is read as a commit. */
function begins(statement: SentStatement): boolean {
  const { kind, control } = statement.reading;
  return (kind === 'commit' ? control : kind) === 'begin' && !renews(statement);
}

/** Whether these statements of one request begin a transaction that they do not end. */
export function hasUnendedBegin(sent: readonly SentStatement[]): boolean {
  const ofRows = sent.filter(({ dataKind }) => dataKind === 'row');
  return [...Map.groupBy(ofRows, nameConnection).values()].some(
    (ofConnection) => ofConnection.findLastIndex(begins) > ofConnection.findLastIndex(ends),
  );
}

export class LeakWatch {
  readonly #traffic: Traffic;
  readonly #tracer: unknown;
  readonly #isInTests: boolean;
  /** The connections whose open transaction a later request has gone on with. */
  readonly #reused = new Set<string>();
  #isRepeating = false;

  constructor(traffic: Traffic, tracer: unknown, isInTests: boolean) {
    this.#traffic = traffic;
    this.#tracer = tracer;
    this.#isInTests = isInTests;
  }

  /**
   * Gives the transactions of a trial's requests time to end, and returns the others.
   *
   * @param listSent the trial's statements so far
   * @param respondedMs for each request, unless it has no response
   */
  async awaitEnds(
    listSent: () => Statements,
    respondedMs: readonly (number | undefined)[],
  ): Promise<OpenTransaction[]> {
    const traffic = this.#traffic;
    if (this.#isRepeating || !traffic.withIdle.some((statement) => traffic.isUnended(statement))) return [];
    const listOpen = (): OpenTransaction[] =>
      [...Map.groupBy(listSent(), nameConnection).values()].flatMap(
        (ofConnection) => this.#findOpen(ofConnection, respondedMs) ?? [],
      );
    // Without autocommit, nearly every request would have to wait. So the repetition comes first there.
    const isDue = ({ isHarmful, silentSinceMs }: OpenTransaction): boolean =>
      now() - silentSinceMs >= (isHarmful || this.#reused.size === 0 ? SILENCE_MS : 0);
    await traffic.until(() => listOpen().every(isDue), SILENCE_MS + LATE_MS);
    return listOpen().filter(isDue);
  }

  /**
   * Returns the first statement of each leaked transaction. If there is any, the application needs a restart.
   *
   * @param repeat absent if the trial cannot be repeated before a restart
   */
  async findLeaks(run: Run, repeat: (() => Promise<Run>) | undefined): Promise<ObservedStatement[]> {
    // The drivers of Node have autocommit, and no restart would refill the pool of the tests after a repetition.
    const leaks = run.openTransactions.filter(({ isHarmful }) => isHarmful || this.#isInTests);
    for (const open of run.openTransactions) {
      if (leaks.length > 0 || repeat === undefined) break;
      if (await this.#isAbandoned(open, run, repeat)) leaks.push(open);
    }
    // The restart would lose the lines of the statements.
    if (leaks.length > 0 && this.#tracer instanceof ProcessTracer) await this.#tracer.flush();
    return leaks.map(({ opener }) => opener);
  }

  async #isAbandoned(
    { last, silentSinceMs }: OpenTransaction,
    run: Run,
    repeat: () => Promise<Run>,
  ): Promise<boolean> {
    const traffic = this.#traffic;
    for (let count = 0; count < REPETITIONS_MAX && traffic.isUnended(last); count++) {
      this.#isRepeating = true;
      const again = await repeat().finally(() => (this.#isRepeating = false));
      const isPoolUsedUp = again.isStuck || again.hasTimedOut || countFailed(again) > countFailed(run);
      if (isPoolUsedUp) return true;
      const later = again.sent.filter((statement) => nameConnection(statement) === nameConnection(last));
      if (later.at(0)?.continues !== true) continue;
      const control = later.find((statement) => [begins, ends, renews].some((is) => is(statement)));
      if (control !== undefined && begins(control)) return true;
      this.#reused.add(nameConnection(last));
    }
    return !(await traffic.until(() => !traffic.isUnended(last), silentSinceMs + SILENCE_MS - now()));
  }

  #findOpen(
    ofConnection: Statements,
    respondedMs: readonly (number | undefined)[],
  ): OpenTransaction | undefined {
    const last = ofConnection[ofConnection.length - 1];
    if (last.dataKind !== 'row' || !this.#traffic.isUnended(last)) return undefined;
    const opener = findOpener(ofConnection);
    if (opener?.isJob !== false || last.isOpen) return undefined;
    const endedMs = respondedMs[opener.by];
    if (endedMs === undefined) return undefined;
    const statements = ofConnection.slice(ofConnection.indexOf(opener));
    const isHarmful = this.#traffic.isUncommitted(last) || statements.some(hasFailed);
    if (!isHarmful && this.#reused.has(nameConnection(last))) return undefined;
    return { opener, last, isHarmful, silentSinceMs: Math.max(endedMs, last.endedMs ?? 0) };
  }
}

/** The statement that has begun a connection's open transaction. Undefined if no request is to blame for that. */
function findOpener(ofConnection: Statements): ObservedStatement | undefined {
  const endAt = ofConnection.findLastIndex(ends);
  const sinceEnd = ofConnection.slice(endAt + 1);
  const begin = sinceEnd.findLast(begins);
  const hasChangedData = (opener: ObservedStatement): boolean =>
    sinceEnd.slice(sinceEnd.indexOf(opener)).some(hasWritten);
  // Without autocommit, MySQL begins a transaction with any statement.
  const opener = begin ?? sinceEnd.findLast(({ continues }) => !continues);
  if (opener === undefined || hasChangedData(opener)) return opener;
  // A request that only replaces the transaction which it has found leaves the connection as it was.
  const [first] = ofConnection;
  const hasFoundOpen = first.continues && !begins(first);
  const isReplacement = hasFoundOpen && endAt >= 0 && ofConnection[endAt].by === opener.by;
  return isReplacement ? undefined : begin;
}
