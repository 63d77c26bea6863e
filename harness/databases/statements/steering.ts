/**
 * Lets a search for races (harness/races) follow the statements of one proxy, and hold or break one of them.
 * It can also make the polls of workers wait at a *gate*, so that the search decides when a job begins.
 *
 * The number of a request's statements varies with the application's caches. So a breakpoint names its statement by
 * a template, which is the text without values, and by how often that template has come before.
 */
import type { Breakpoint, Position, Trace, TracedStatement } from '../../cluster/application.ts';
import type { Reply, Statement } from '../../history/external/statement.ts';
import type { WireProtocol } from '../protocol.ts';
import { PROTOCOLS, type Wire } from '../wire.ts';

export interface Steerable {
  readonly isInTransaction: boolean;
  /** Whether further bytes wait behind a statement that is held. */
  readonly hasQueue: boolean;
  readonly from: string;
  hold(isHeld: boolean, way?: 'forth' | 'back'): void;
  break(): void;
}

export type Sent = Pick<TracedStatement, 'reading' | 'database' | 'backend' | 'ports' | 'bytes'> & {
  /** The whole text, where the statement's own is shortened. */
  readonly source: string | undefined;
};
export type LiveStatement = Statement & { readonly reply: Reply };
type TraceFields = Omit<TracedStatement, keyof Statement> & Pick<TracedStatement, 'reading'>;

interface LatestStatement {
  readonly id: number;
  /** The latest write of the connection's transaction. */
  readonly write: { readonly template: string; readonly statement: LiveStatement } | undefined;
}

const isBlocking = (trace: TraceFields | undefined): boolean => trace?.traits.blocksMs !== undefined;
const now = (): number => performance.timeOrigin + performance.now();

export class Steering {
  readonly #protocol: WireProtocol;
  /** The statements that are open, or have ended since the last `take`. */
  readonly #traces = new Map<LiveStatement, TraceFields>();
  readonly #latest = new Map<Steerable, LatestStatement>();
  readonly #gated = new Map<LiveStatement, Steerable>();
  #gatedPolls: readonly string[] = [];
  #breakpoint: Breakpoint | undefined;
  #occurrences = 0;
  #held: Steerable | undefined;
  #lastId = 0;

  constructor(wire: Wire) {
    this.#protocol = PROTOCOLS[wire];
  }

  get resets(): boolean | undefined {
    return this.#breakpoint?.resets;
  }

  /** Lets go of what the previous breakpoint has held. */
  setBreakpoint(breakpoint: Breakpoint | undefined): void {
    this.#breakpoint = breakpoint;
    this.#occurrences = 0;
    this.#held?.hold(false);
    this.#held = undefined;
  }

  /** Breaks the connections on which statements of this instance are held or gated, so that those never arrive. */
  drop(from: string): void {
    for (const connection of [this.#held, ...this.#gated.values()])
      if (connection?.from === from) connection.break();
  }

  setGate(names: readonly string[]): void {
    this.#gatedPolls = names;
    for (const statement of this.#gated.keys()) if (!this.#isGatedPoll(statement)) this.#release(statement);
  }

  admit(id: number): void {
    for (const statement of this.#gated.keys())
      if (this.#traces.get(statement)?.id === id) this.#release(statement);
  }

  /**
   * Call before the statement is forwarded. Returns whether its connection must be broken.
   *
   * @param isAlone whether it can wait without keeping another statement back
   */
  begin(
    statement: LiveStatement,
    { source, ...sent }: Sent,
    connection: Steerable,
    isAlone = false,
  ): boolean {
    const { isSql } = this.#protocol;
    const traits = this.#protocol.readTraits(statement.text, source);
    const earlierWrite = statement.continues ? this.#latest.get(connection)?.write : undefined;
    const { kind, tables = [] } = sent.reading;
    const template = kind === 'commit' && isSql ? nameCommit(earlierWrite) : traits.template;
    const { pollName = template } = traits;
    const breakpoint = this.#breakpoint;
    // A breakpoint on the claim of a job counts only polls that find one, so `receive` decides about it.
    const isAtBreakpoint = breakpoint?.isClaim !== true && this.#countOccurrence(template);
    const trace = { id: ++this.#lastId, template, pollName, traits, isAtBreakpoint, isOpen: true, ...sent };
    this.#traces.set(statement, trace);
    // Redis has MULTI only for writes.
    const isMulti = kind === 'begin' && !isSql;
    const takesLocks = kind === 'write' || isMulti || tables.some(([action]) => action === 'lock');
    this.#latest.set(connection, {
      id: trace.id,
      write: takesLocks ? { template: traits.template, statement } : earlierWrite,
    });
    if (isAtBreakpoint && breakpoint?.action === 'break') return true;
    const isHeld = isAtBreakpoint && breakpoint?.action !== 'lose';
    const isGated = !isHeld && isAlone && this.#isGatedPoll(statement) && !isBlocking(trace);
    if (isHeld) this.#held = connection;
    if (isGated) this.#gated.set(statement, connection);
    if (isHeld || isGated) connection.hold(true);
    return false;
  }

  /** Call before the reply is forwarded. Returns whether it must be lost. */
  receive(statement: LiveStatement, reply: Reply, connection: Steerable): boolean {
    const trace = this.#traces.get(statement);
    if (trace === undefined) return false;
    // A blocking command reaches the server before its job exists, so the gate holds the reply instead.
    if (this.#isGatedPoll(statement) && isBlocking(trace) && reply.rows !== 0) {
      this.#gated.set(statement, connection);
      connection.hold(true, 'back');
    }
    if (this.#breakpoint?.action !== 'lose') return false;
    const hasClaimedJob = this.#breakpoint.isClaim === true && reply.rows !== 0;
    const isAtClaimBreakpoint = hasClaimedJob && this.#countOccurrence(trace.template);
    if (!isAtClaimBreakpoint) return trace.isAtBreakpoint;
    this.#traces.set(statement, { ...trace, isAtBreakpoint: true });
    return true;
  }

  end(statement: LiveStatement, position?: Position, checksum?: number): void {
    const trace = this.#traces.get(statement);
    if (trace !== undefined) Object.assign(trace, position, { checksum, isOpen: false, endedMs: now() });
  }

  forget(connection: Steerable): void {
    this.#latest.delete(connection);
    for (const [statement, gated] of this.#gated) if (gated === connection) this.#gated.delete(statement);
  }

  take(): Trace {
    // A Redis client may share one connection between a worker and requests, which a gated poll must not block.
    for (const [statement, { hasQueue }] of this.#gated)
      if (hasQueue && !this.#protocol.isSql) this.#release(statement);
    const statements = [...this.#traces].map(([statement, trace]): TracedStatement => {
      if (this.#gated.has(statement)) return { ...statement, ...trace, isOpen: true, isGated: true };
      if (!trace.isOpen) this.#traces.delete(statement);
      // A blocking command takes effect when it returns, which may be long after it was sent.
      const atMs = isBlocking(trace) ? trace.endedMs : undefined;
      return Object.assign({}, statement, trace, { atMs: atMs ?? statement.atMs });
    });
    const inTransaction = [...this.#latest].flatMap(([{ isInTransaction }, latest]) =>
      isInTransaction ? latest : [],
    );
    const unended = inTransaction.map(({ id }) => id);
    const uncommitted = inTransaction.filter(({ write }) => write !== undefined).map(({ id }) => id);
    return { statements, uncommitted, unended, hasQueue: this.#held?.hasQueue === true };
  }

  /** Counts a statement with the breakpoint's template, and returns whether it is the occurrence to stop at. */
  #countOccurrence(template: string): boolean {
    if (this.#breakpoint?.template !== template) return false;
    this.#occurrences++;
    return this.#occurrences === this.#breakpoint.occurrence;
  }

  #isGatedPoll(statement: LiveStatement): boolean {
    return this.#gatedPolls.some((name) => name === this.#traces.get(statement)?.pollName);
  }

  #release(statement: LiveStatement): void {
    const connection = this.#gated.get(statement);
    const trace = this.#traces.get(statement);
    this.#gated.delete(statement);
    if (trace?.isOpen === false) this.#traces.set(statement, { ...trace, endedMs: now() });
    connection?.hold(false, isBlocking(trace) ? 'back' : 'forth');
  }
}

/** All commits have the same text, so a commit's template names its transaction's last write. */
function nameCommit(write: LatestStatement['write']): string {
  if (write === undefined) return 'commit after reads';
  return `commit after ${write.template}${write.statement.reply.rows === 0 ? ' in vain' : ''}`;
}
