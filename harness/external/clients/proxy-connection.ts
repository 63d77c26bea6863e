/**
 * One connection of a client through a proxy (proxies.ts). A *strike* drops, delays or cuts the response to one
 * request, or sends that request twice.
 *
 * The proxy knows no protocol. A request is what the client sends after the node's last bytes, and its response is what
 * the node sends next. A strike waits for the response, which proves that the request has arrived.
 *
 * A strike never removes bytes from the middle of the stream, or the client could match a later response to an earlier
 * request. The client reads a prefix of what the node sent, and then either the rest or a reset.
 */
import { connect, type Socket } from 'node:net';
import type { ClientTrouble } from '../../cluster/access.ts';
import { Gate } from '../../cluster/links/gate.ts';
import { Relay } from '../../cluster/links/relay.ts';
import { Bell, sleep } from '../../base/time.ts';
import type { Address } from '../../node/config.ts';

/** The pause between a partial response and the reset. If both arrive together, a client may see a normal close. */
const RESET_MS = 20;
/** How long the client's response is held back while the duplicate has no response. */
const COPY_TIMEOUT_MS = 2000;
const TLS_HANDSHAKE = Buffer.from([0x16, 0x03]);
/** An HTTP response without a length. Some drivers take a reset for its end, and would accept a partial body. */
const OPEN_ENDED_HTTP = /^HTTP\/1(?![^]*\n(content-length|transfer-encoding):)/i;

/** Called for each connection to the node: the client's own, or one for the copy of a request. */
export type Relayed = (inbound: Socket, outbound: Socket, isCopy: boolean) => void;

interface ConnectionOptions {
  readonly relayed?: Relayed | undefined;
  /** Shared by the connections to one node. */
  readonly gate: Gate;
  /** Called when the client dials or sends while `gate` is cut. */
  readonly onStall: (connection: ClientConnection) => void;
  /** Called with the first bytes of each request. */
  readonly onRequest: (connection: ClientConnection, request: Buffer) => void;
}

interface Strike {
  /** The first bytes of the request. */
  readonly request: Buffer;
  readonly delayMs: number;
  /** For `cut`: reset before the response, not within it. For `twice`: send the copy with the request, not after it. */
  readonly isEarly: boolean;
  /** Rings when the fault ends. */
  readonly over: Bell;
  readonly onEffect: () => void;
}

export class ClientConnection extends Relay {
  readonly #node: Address;
  /** Holds back the responses of this connection alone. */
  readonly #responseGate: Gate;
  readonly #options: ConnectionOptions;
  #awaitsResponse = false;
  #onResponse: ((response: Buffer) => void) | undefined;
  /** The connection of the duplicate, which also gets the remaining bytes of the request. */
  #copy: Socket | undefined;
  isStruck = false;

  constructor(inbound: Socket, node: Address, options: ConnectionOptions) {
    const { gate } = options;
    const responseGate = new Gate(gate.random);
    super(inbound, { forth: [gate], back: [gate, responseGate] });
    this.#responseGate = responseGate;
    this.#node = node;
    this.#options = options;
    this.open(node.port, node.host);
    if (this.outbound === undefined) {
      options.onStall(this);
      return;
    }
    options.relayed?.(inbound, this.outbound, false);
    inbound.on('data', (bytes: Buffer) => this.#onClientData(bytes));
    // Ahead of the relay's own listener, so that a strike can close the gate on these bytes.
    this.outbound.prependListener('data', (bytes: Buffer) => {
      this.#awaitsResponse = false;
      this.#onResponse?.(bytes);
    });
  }

  /** Strikes the request that has just begun. Resolves when it has let go of the connection, and never rejects. */
  async strike(kind: Exclude<ClientTrouble['kind'], 'cut-off'>, strike: Strike): Promise<void> {
    this.isStruck = true;
    if (kind === 'twice') await this.#duplicate(strike);
    else await this.#withhold(kind, strike);
    this.isStruck = false;
    this.#responseGate.isCut = false;
    this.proceed();
  }

  #onClientData(bytes: Buffer): void {
    if (this.#options.gate.isCut) this.#options.onStall(this);
    this.#copy?.write(bytes);
    const isHandshake = bytes.subarray(0, TLS_HANDSHAKE.length).equals(TLS_HANDSHAKE);
    if (this.#awaitsResponse || isHandshake) return;
    this.#awaitsResponse = true;
    this.#options.onRequest(this, bytes);
  }

  async #withhold(kind: 'drop' | 'delay' | 'cut', strike: Strike): Promise<void> {
    const { delayMs, isEarly, over, onEffect } = strike;
    const response = await this.#holdNextResponse(over);
    if (response === undefined) return;
    onEffect();
    if (kind === 'delay') return sleep(delayMs, over);
    // A silent connection is reset in the end, as a router would do. A driver without a timeout would hang for ever.
    if (kind === 'drop') await sleep(Infinity, over);
    else if (!isEarly && this.#sendPart(response)) await sleep(RESET_MS);
    this.reset();
  }

  /** Sends the first half of these bytes, if that is safe. */
  #sendPart(response: Buffer): boolean {
    const part = response.subarray(0, Math.floor(response.length / 2));
    // In these two cases the relay may hold earlier bytes, which the part would overtake.
    if (this.#options.gate.isCut || this.inbound.writableNeedDrain) return false;
    if (OPEN_ENDED_HTTP.test(response.toString('latin1'))) return false;
    this.inbound.write(part);
    return true;
  }

  /**
   * Sends a copy of the request on a new connection. The client's response waits for that of the copy, so that both
   * requests take effect within the client's operation.
   */
  async #duplicate({ request, isEarly, over, onEffect }: Strike): Promise<void> {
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
    // A late copy stays in the socket's buffer until the original has its response.
    if (!isEarly) copy.cork();
    copy.write(request);
    this.#copy = copy;
    const response = await this.#holdNextResponse(over);
    this.#copy = undefined;
    if (response !== undefined) {
      copy.uncork();
      await sleep(COPY_TIMEOUT_MS, settled);
      if (isAnswered) onEffect();
    }
    copy.destroy();
  }

  /** Closes the gate on the next bytes of the node, and returns them, unless the fault or connection ends. */
  async #holdNextResponse(over: Bell): Promise<Buffer | undefined> {
    const { promise, resolve } = Promise.withResolvers<Buffer | undefined>();
    this.#onResponse = (bytes) => {
      this.#responseGate.isCut = true;
      resolve(bytes);
    };
    const giveUp = (): void => resolve(undefined);
    this.inbound.once('close', giveUp);
    over.addEventListener('abort', giveUp);
    const response = await promise;
    over.removeEventListener('abort', giveUp);
    this.inbound.off('close', giveUp);
    this.#onResponse = undefined;
    return response;
  }
}
