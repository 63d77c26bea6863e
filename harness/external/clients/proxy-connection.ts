/**
 * One connection of a client through a proxy (proxies.ts), and the strikes at its answers.
 *
 * The proxy knows no protocol. A *request* is what the client sends after the node has last spoken, and its *answer*
 * is what the node sends next. A strike waits for that answer, which shows that the request has arrived.
 *
 * No strike leaves a hole in the stream, or a later answer could be taken for an earlier request. The client reads a
 * prefix of what the node sent, and then either the rest or a reset.
 */
import { connect, type Socket } from 'node:net';
import type { ClientTrouble } from '../../cluster/access.ts';
import { Gate } from '../../cluster/links/gate.ts';
import { Relay } from '../../cluster/links/relay.ts';
import { Bell, sleep } from '../../base/time.ts';
import type { Address } from '../../node/config.ts';

/** The pause between a part of an answer and the reset. If both arrive together, a client may see an orderly end. */
const RESET_MS = 20;
/** How long an answer waits for the answer to its request's copy. */
const COPY_MS = 2000;
const TLS_HANDSHAKE = Buffer.from([0x16, 0x03]);
/** Some drivers take any end of the connection for the end of such an answer, and would accept a part of it. */
const OPEN_ENDED_HTTP = /^HTTP\/1(?![^]*\n(content-length|transfer-encoding):)/i;

/** Called for each connection to the node: the client's own, or one for the copy of a request. */
export type Relayed = (inbound: Socket, outbound: Socket, isCopy: boolean) => void;

interface ConnectionOptions {
  readonly relayed?: Relayed | undefined;
  /** Shared by the connections to one node. */
  readonly gate: Gate;
  /** Called when the client dials or sends while `gate` is cut. */
  readonly stalled: (connection: ClientConnection) => void;
  /** Called with the first bytes of each request. */
  readonly asked: (connection: ClientConnection, request: Buffer) => void;
}

interface Strike {
  /** The first bytes of the request. */
  readonly request: Buffer;
  readonly delayMs: number;
  /** Whether a cut comes before the answer and not within it, and a copy goes with the request and not after it. */
  readonly isEarly: boolean;
  /** Rings when the fault ends. */
  readonly over: Bell;
  /** Called when the strike has had its effect. */
  readonly struck: () => void;
}

export class ClientConnection extends Relay {
  readonly #node: Address;
  /** Holds back the answers of this connection alone. */
  readonly #ownGate: Gate;
  readonly #options: ConnectionOptions;
  #isAsking = false;
  #onAnswer: ((answer: Buffer) => void) | undefined;
  /** Gets the further bytes of the request. */
  #copy: Socket | undefined;
  isStruck = false;

  constructor(inbound: Socket, node: Address, options: ConnectionOptions) {
    const { gate } = options;
    const ownGate = new Gate(gate.random);
    super(inbound, { forth: [gate], back: [gate, ownGate] });
    this.#ownGate = ownGate;
    this.#node = node;
    this.#options = options;
    this.open(node.port, node.host);
    if (this.outbound === undefined) {
      options.stalled(this);
      return;
    }
    options.relayed?.(inbound, this.outbound, false);
    inbound.on('data', (bytes: Buffer) => this.#sent(bytes));
    // Ahead of the relay's own listener, so that a strike can close the gate on these bytes.
    this.outbound.prependListener('data', (bytes: Buffer) => {
      this.#isAsking = false;
      this.#onAnswer?.(bytes);
    });
  }

  /** Strikes the request that has just begun. Resolves when it has let go of the connection, and never rejects. */
  async strike(kind: Exclude<ClientTrouble['kind'], 'cut-off'>, strike: Strike): Promise<void> {
    this.isStruck = true;
    if (kind === 'twice') await this.#twice(strike);
    else await this.#withhold(kind, strike);
    this.isStruck = false;
    this.#ownGate.isCut = false;
    this.proceed();
  }

  #sent(bytes: Buffer): void {
    if (this.#options.gate.isCut) this.#options.stalled(this);
    this.#copy?.write(bytes);
    if (this.#isAsking || bytes.subarray(0, 2).equals(TLS_HANDSHAKE)) return;
    this.#isAsking = true;
    this.#options.asked(this, bytes);
  }

  async #withhold(kind: 'drop' | 'delay' | 'cut', { delayMs, isEarly, over, struck }: Strike): Promise<void> {
    const answer = await this.#heldAnswer(over);
    if (answer === undefined) return;
    struck();
    if (kind === 'delay') return sleep(delayMs, over);
    // A silent connection is reset in the end, as a router would do. A driver without a timeout would hang for ever.
    if (kind === 'drop') await sleep(Infinity, over);
    else if (!isEarly && this.#sendPart(answer)) await sleep(RESET_MS);
    this.reset();
  }

  /** Sends the first half of these bytes, if that is safe. */
  #sendPart(answer: Buffer): boolean {
    const part = answer.subarray(0, answer.length >> 1);
    // In these two cases the relay may hold earlier bytes, which the part would overtake.
    if (this.#options.gate.isCut || this.inbound.writableNeedDrain) return false;
    if (OPEN_ENDED_HTTP.test(answer.toString('latin1'))) return false;
    this.inbound.write(part);
    return true;
  }

  /**
   * Sends a copy on a connection of its own. The client's answer waits for the copy's, so that both requests take
   * effect within the client's operation.
   */
  async #twice({ request, isEarly, over, struck }: Strike): Promise<void> {
    const copy = connect({ ...this.#node, noDelay: true }).on('error', () => undefined);
    this.#options.relayed?.(this.inbound, copy, true);
    const settled = new Bell();
    let isAnswered = false as boolean;
    copy.once('close', () => settled.ring());
    copy.on('data', (bytes: Buffer) => {
      // "100 Continue" is no answer yet.
      isAnswered ||= /HTTP\/1\.[01] [2-5]/.test(bytes.toString('latin1'));
      if (isAnswered) settled.ring();
    });
    if (!isEarly) copy.cork();
    copy.write(request);
    this.#copy = copy;
    const answer = await this.#heldAnswer(over);
    this.#copy = undefined;
    if (answer !== undefined) {
      copy.uncork();
      await sleep(COPY_MS, settled);
      if (isAnswered) struck();
    }
    copy.destroy();
  }

  /** Closes the gate on the next bytes of the node, and returns them, unless the fault or connection ends. */
  async #heldAnswer(over: Bell): Promise<Buffer | undefined> {
    const { promise, resolve } = Promise.withResolvers<Buffer | undefined>();
    this.#onAnswer = (bytes) => {
      this.#ownGate.isCut = true;
      resolve(bytes);
    };
    const giveUp = (): void => resolve(undefined);
    this.inbound.once('close', giveUp);
    over.addEventListener('abort', giveUp);
    const answer = await promise;
    over.removeEventListener('abort', giveUp);
    this.inbound.off('close', giveUp);
    this.#onAnswer = undefined;
    return answer;
  }
}
