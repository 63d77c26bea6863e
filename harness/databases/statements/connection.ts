/**
 * One connection from an instance to a database. It records the statements that pass. At each point where a fault is
 * possible, it asks the proxy (proxy.ts) whether to inject one.
 *
 * No fault leaves a hole in the stream. Each end reads a prefix of what the other sent, and then the connection ends.
 */
import type { Socket } from 'node:net';
import type { Random } from '../../base/random.ts';
import type { Position, StatementTrouble } from '../../cluster/application.ts';
import { nameAccepted } from '../../cluster/links/connection-name.ts';
import { Relay, type Route } from '../../cluster/links/relay.ts';
import { type Statement, describeDelay } from '../../history/external/statement.ts';
import type { NodeId } from '../../node/program.ts';
import { ByteFraming, type Framing, type GetEffects, withoutReply } from '../framing.ts';
import type { LoginFilter } from '../login-filter.ts';
import { PROTOCOLS, type Wire } from '../wire.ts';
import type { LiveStatement, Sent, Steerable, Steering } from './steering.ts';

/** The pause between a part of a reply and the end. If both arrive together, the driver may never read the part. */
const PART_MS = 20;
/** A connection that has waited this long in a blocking command counts as idle, as it would for a router. */
const SILENT_MS = 1000;
const LEADING_COMMENTS = /^(?:\/\*.*?\*\/ ?)+/;
const NOTHING = { bytes: Buffer.alloc(0), delayMs: 0 };

export type TroubleKind = StatementTrouble['kind'];
type Draft = { -readonly [Field in keyof LiveStatement]: LiveStatement[Field] };

export interface ConnectionOptions {
  readonly from: NodeId;
  /** Unique in the proxy, and greater for later connections. */
  readonly number: number;
  readonly wire: Wire;
  readonly route: Route;
  readonly random: Random;
  readonly login?: LoginFilter | undefined;
  readonly getEffects: GetEffects;
  readonly getSteering: () => Steering | undefined;
  /** If a fault of this kind is due, counts it and returns its trouble. Only a commit has a shape and a doubt. */
  readonly tryFault: (kind: TroubleKind, shape?: string, doubt?: string) => StatementTrouble | undefined;
  /** Called when a statement has got its reply, or never will. */
  readonly record: (statement: LiveStatement, checksum?: number, source?: string) => void;
}

/** Kept apart from the statements, which are stored. */
const positions = new WeakMap<Statement, Position>();

export const findPosition = (statement: Statement): Position | undefined => positions.get(statement);

const now = (): number => performance.timeOrigin + performance.now();

function describeRequestFault(isBroken: boolean, delayMs: number): string {
  if (isBroken) return 'connection broken';
  return delayMs >= 1 ? describeDelay(delayMs) : '';
}

export class DatabaseConnection extends Relay implements Steerable {
  readonly from: NodeId;
  /** When the database last sent anything. */
  heardMs: number | undefined;
  readonly #options: ConnectionOptions;
  #framing: Framing;
  /** The statements without a reply, each with the position of its last byte in the stream. */
  readonly #awaitingReply: { readonly statement: Draft; readonly end: number; readonly sent: Sent }[] = [];
  /** The first words of the statements that the open transaction has run. */
  readonly #verbs = new Set<string>();
  readonly #ports: string;
  #arrivedBytes = 0;
  /** The bytes that the login filter has removed. Positions in the client's own stream are greater by this much. */
  #removedBytes = 0;
  #receivedBytes = 0;
  #forwardedBytes = 0;
  #activeMs = now();
  #isEnding = false;

  constructor(inbound: Socket, options: ConnectionOptions) {
    super(inbound, options.route);
    this.#options = options;
    this.from = options.from;
    this.#ports = nameAccepted(inbound);
    this.#framing = PROTOCOLS[options.wire].createFraming(options.getEffects);
    void this.closed.then(() => {
      this.flush();
      options.getSteering()?.forget(this);
    });
  }

  get isInTransaction(): boolean {
    return this.#framing.isInTransaction && !(this.#framing instanceof ByteFraming);
  }

  get hasQueue(): boolean {
    return this.inbound.readableLength > 0;
  }

  /** Whether the connection has been used, and waits for its next statement outside a transaction. */
  get isIdle(): boolean {
    if (this.#isEnding || this.heardMs === undefined) return false;
    return !this.isInTransaction && (this.#awaitingReply.length === 0 || now() - this.#activeMs > SILENT_MS);
  }

  /** Tells one type of transaction from another, as in `BEGIN SELECT UPDATE`. Empty while none is open. */
  get shape(): string {
    return [...this.#verbs].join(' ');
  }

  /** Ends the connection with RST or with FIN, because drivers have separate code for the two. */
  break(resets = this.#options.random.chance(0.5)): void {
    this.#isEnding = true;
    if (resets) this.reset();
    else {
      this.outbound?.destroy();
      this.inbound.destroySoon();
    }
  }

  /** Shows a new steering the statements that await a reply, such as the blocking command of an idle worker. */
  introduce(steering: Steering): void {
    for (const { statement, sent } of this.#awaitingReply) steering.begin(statement, sent, this);
  }

  flush(): void {
    for (const { statement, end } of this.#awaitingReply.splice(0)) {
      const status = end > this.#forwardedBytes ? 'unsent' : 'missing';
      this.#options.record(Object.assign(statement, withoutReply(status)));
    }
  }

  protected override intercept(way: keyof Route, bytes: Buffer): { bytes: Buffer; delayMs: number } {
    if (this.#isEnding) return NOTHING;
    this.#activeMs = now();
    const rewritten = this.#options.login?.rewrite(way, bytes) ?? bytes;
    if (way === 'back') return this.#passReply(rewritten);
    this.#removedBytes += bytes.length - rewritten.length;
    return this.#passRequest(rewritten);
  }

  protected override forwarded(way: keyof Route, count: number): void {
    if (way === 'back') return;
    const before = this.#forwardedBytes;
    this.#forwardedBytes += count;
    for (const { statement, end } of this.#awaitingReply)
      if (end > before && end <= this.#forwardedBytes) statement.atMs = now();
  }

  #passRequest(bytes: Buffer): { bytes: Buffer; delayMs: number } {
    const { from, number: connection, tryFault, random, login, getSteering } = this.#options;
    const framed = this.#parseOrFallBack((framing) => framing.sent(bytes));
    let isBroken =
      framed.length > 0 && this.#framing.isInTransaction && tryFault('transaction') !== undefined;
    const delayMs = framed.length === 0 || isBroken ? 0 : random.next() * (tryFault('delay')?.delayMs ?? 0);
    const fault = describeRequestFault(isBroken, delayMs);
    const continues = this.isInTransaction;
    const start = this.#arrivedBytes + this.#removedBytes;
    const span = [start, start + bytes.length] as const;
    this.#arrivedBytes += bytes.length;
    const texts = framed.map(({ text }) => text);
    const preparing = login?.prepare(bytes, texts);
    if (preparing !== undefined) this.holdUntil(preparing);
    const steering = getSteering();
    const isAlone = this.#awaitingReply.length + framed.length === 1;
    for (const { text, reading, source, database } of framed) {
      const statement = {
        atMs: now(),
        from,
        connection,
        text,
        reading,
        ...withoutReply('pending'),
        continues,
        fault,
      };
      const position = { ports: this.#ports, bytes: span };
      positions.set(statement, position);
      const sent = { reading, source, database, backend: this.#framing.backend, ...position };
      this.#awaitingReply.push({ statement, end: this.#arrivedBytes, sent });
      if (steering?.begin(statement, sent, this, isAlone) === true) isBroken = true;
    }
    if (!isBroken) return { bytes, delayMs };
    this.break(steering?.resets);
    return NOTHING;
  }

  #passReply(bytes: Buffer): { bytes: Buffer; delayMs: number } {
    const { tryFault, random, record, getSteering } = this.#options;
    this.heardMs = now();
    this.#receivedBytes += bytes.length;
    const replies = this.#parseOrFallBack((framing) => framing.received(bytes, getSteering() !== undefined));
    let isLost = false;
    for (const [at, { statement }] of this.#awaitingReply.slice(0, replies.length).entries()) {
      this.#verbs.add(statement.text.replace(LEADING_COMMENTS, '').split(' ', 1)[0]);
      if (getSteering()?.receive(statement, replies[at].reply, this) === true) isLost = true;
    }
    // A trouble loses only a reply that may report a commit, because then the application cannot know the outcome.
    const hasCommit = replies.some(({ isCommit }) => isCommit);
    const doubts = hasCommit ? [] : [...new Set(replies.flatMap(({ doubt }) => doubt ?? []))];
    const mayHaveCommit = hasCommit || doubts.length > 0;
    isLost ||= mayHaveCommit && tryFault('commit', this.shape, doubts.sort().join(' ')) !== undefined;
    if (mayHaveCommit || !this.#framing.isInTransaction) this.#verbs.clear();
    const isCut = !isLost && replies.length > 0 && bytes.length > 1 && tryFault('reply') !== undefined;
    let fault: string | undefined;
    if (isLost) fault = 'reply lost';
    else if (isCut) fault = 'reply cut';
    for (const { outcome, reply, checksum } of replies) {
      const { statement, sent } = this.#awaitingReply.shift() ?? {};
      if (statement === undefined) continue;
      if (fault === undefined) (positions.get(statement) as Position).received = this.#receivedBytes;
      Object.assign(statement, { outcome, reply, fault: fault ?? statement.fault });
      record(statement, checksum, sent?.source);
    }
    if (fault === undefined) return { bytes, delayMs: 0 };
    this.#isEnding = true;
    const resets = getSteering()?.resets;
    setTimeout(() => this.break(resets), isCut ? PART_MS : 0);
    return { bytes: bytes.subarray(0, isCut ? 1 + random.int(bytes.length - 1) : 0), delayMs: 0 };
  }

  /** A stream that turns out to be encrypted, or of another protocol, is treated as bytes from then on. */
  #parseOrFallBack<T>(parse: (framing: Framing) => T[]): T[] {
    try {
      return parse(this.#framing);
    } catch {
      this.flush();
      this.#framing = new ByteFraming();
      return [];
    }
  }
}
