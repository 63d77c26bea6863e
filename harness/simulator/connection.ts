/**
 * The connections of a simulated link. Messages are simulated one by one, so a connection matters only when it ends:
 * the messages on it are lost, and a new connection needs a name that resolves and a free descriptor.
 *
 * One end may learn of a change later than the other. For example, the receiver forgets the connection or dies. The
 * sender then goes on sending until its acknowledgement timeout (harness/node/network/peer-connection.ts), and all it
 * sends is lost. This file stores such times and compares them with the current time, so it schedules no events.
 */
import { type ConnectionEnd, type PeerConnections, createDialCounts } from '../node/network/connections.ts';
import { PATIENCE_MS } from '../node/network/peer-connection.ts';

/** The pause before the next dial, as on a real link (harness/node/network/peer-link.ts). */
const REDIAL_MS = 50;

type Received = { opened: number; damaged: number };

/** The successive connections of one link. Times are virtual milliseconds. */
export class SimConnection {
  #isConnected = false;
  #sent = createDialCounts();
  #received: Received = { opened: 0, damaged: 0 };
  /** When the sender learns that the receiver is gone; undefined while it is there. */
  #noticesLossAtMs: number | undefined;
  /** When the sender gives up on missing acknowledgements; undefined while all messages are acknowledged. */
  #givesUpAtMs: number | undefined;
  /** When the receiver learns that the sender has closed earlier connections. */
  #lingeringUntilMs: number[] = [];
  #dialsAtMs = 0;

  /** Whether there is a connection, as far as the sender knows. */
  isOpen(nowMs: number): boolean {
    if (this.#isConnected && (this.#givesUpAtMs ?? Infinity) <= nowMs) this.#end('silent', nowMs);
    if (this.#isConnected && (this.#noticesLossAtMs ?? Infinity) <= nowMs) this.#end('broken', nowMs);
    return this.#isConnected;
  }

  /** Dials, unless a connection is open or the last one ended too recently. */
  dial(nowMs: number, isNameResolved: boolean): void {
    if (this.isOpen(nowMs) || nowMs < this.#dialsAtMs) return;
    this.#sent.dialled++;
    this.#dialsAtMs = nowMs + REDIAL_MS;
    if (!isNameResolved) {
      this.#sent.ended.unresolved++;
      return;
    }
    this.#isConnected = true;
    this.#sent.opened++;
    this.#received.opened++;
  }

  /** Whether a message that is sent now reaches the receiver. The first one that does not starts the timeout. */
  carries(nowMs: number, isLinkCut: boolean): boolean {
    if (!this.isOpen(nowMs)) return !isLinkCut;
    if (!isLinkCut && this.#noticesLossAtMs === undefined) {
      this.#givesUpAtMs = undefined;
      return true;
    }
    this.#givesUpAtMs ??= nowMs + PATIENCE_MS.min;
    return false;
  }

  /** Breaks the connection at both ends. Pass `damaged` if the receiver broke it because of a damaged message. */
  break(nowMs: number, damaged = false): void {
    if (!this.isOpen(nowMs)) return;
    this.#end('broken', nowMs);
    if (damaged) this.#received.damaged++;
  }

  /** The receiver forgets the connection. The sender learns of it after this time; default: never. */
  orphan(nowMs: number, afterMs = Infinity): void {
    if (this.isOpen(nowMs)) this.#noticesLossAtMs ??= nowMs + afterMs;
  }

  /** Closes the sender's end. The receiver learns of it after `afterMs`. Returns false if no connection is open. */
  hangUp(nowMs: number, afterMs: number): boolean {
    if (!this.isOpen(nowMs)) return false;
    if (this.#noticesLossAtMs === undefined) this.#lingeringUntilMs.push(nowMs + afterMs);
    this.#end('closed', nowMs);
    return true;
  }

  out(nowMs: number): PeerConnections['out'] {
    const open = this.isOpen(nowMs);
    const { dialled, opened, ended } = this.#sent;
    return { dialled, opened, open, ended: { ...ended } };
  }

  in(nowMs: number): PeerConnections['in'] {
    this.#lingeringUntilMs = this.#lingeringUntilMs.filter((endMs) => endMs > nowMs);
    const isKnownToReceiver = this.isOpen(nowMs) && this.#noticesLossAtMs === undefined;
    const { opened, damaged } = this.#received;
    return { opened, open: this.#lingeringUntilMs.length + (isKnownToReceiver ? 1 : 0), damaged };
  }

  newSender(): void {
    this.#sent = createDialCounts();
    this.#dialsAtMs = 0;
  }

  newReceiver(): void {
    this.#received = { opened: 0, damaged: 0 };
    this.#lingeringUntilMs = [];
    this.#dialsAtMs = 0;
  }

  #end(why: ConnectionEnd, nowMs: number): void {
    this.#isConnected = false;
    this.#noticesLossAtMs = undefined;
    this.#givesUpAtMs = undefined;
    this.#dialsAtMs = nowMs + REDIAL_MS;
    this.#sent.ended[why]++;
  }
}
