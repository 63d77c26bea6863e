/**
 * Recognises a request that is sent again after a lost response. The system may then carry it out twice, and the
 * history would blame the system.
 *
 * A request counts as repeated if its connection has ended before its operation succeeded, and the same bytes then go
 * out on another connection. This misses drivers that number their requests, or that have sockets in native code.
 */
import type { Socket } from 'node:net';

/** Shorter requests are heartbeats, which look alike on every connection. */
const REQUEST_BYTES_MIN = 18;
/** The most requests that are remembered, and the most bytes in which one of them is looked for. */
const KEPT = { requests: 64, bytes: 65_536 };

/** The operation for which bytes are written. */
export interface Sender {
  readonly hasSucceeded: boolean;
  /** @param isByDriver whether it was sent outside the client's function, which therefore has not asked for it */
  noteRepeat(isByDriver: boolean): void;
}

interface SentRequest {
  readonly socket: Socket;
  readonly sender: Sender;
  /** A copy, because a driver may reuse its buffer. */
  readonly bytes: Buffer | string;
  /** The socket's count at the write. Absent if the bytes are known to be a request, and not part of a handshake. */
  readonly bytesRead: number | undefined;
}

/** Watches the successive connections of one driver. */
export class RetryDetector {
  #requests: SentRequest[] = [];
  /** The latest bytes, while a request is lost. A driver may repeat in several writes what it has sent in one. */
  #tail = Buffer.alloc(0);

  /** @param isInFunction whether the sender's function has asked for the write, and not only its driver */
  noteWrite(socket: Socket, chunk: string | Uint8Array, sender: Sender, isInFunction: boolean): void {
    const { bytesRead } = socket;
    // Forget the requests that have succeeded, and the driver's own writes that got a response: those were a handshake.
    this.#requests = this.#requests.filter((request) => {
      const isPastHandshake = request.socket === socket && (request.bytesRead ?? bytesRead) < bytesRead;
      return !request.sender.hasSucceeded && !isPastHandshake;
    });
    const lost = this.#requests.filter(
      (request) =>
        request.socket.destroyed && request.socket !== socket && (!isInFunction || request.sender === sender),
    );
    const repeated = lost.length === 0 ? undefined : this.#findRepeated(lost, chunk);
    if (repeated !== undefined) {
      repeated.sender.noteRepeat(!isInFunction);
      this.#requests = this.#requests.filter((request) => request !== repeated);
      this.#remember({ ...repeated, socket, bytesRead: undefined });
      return;
    }
    // A connection's first bytes may be a handshake, which every connection repeats.
    if (bytesRead === 0 || Buffer.byteLength(chunk) < REQUEST_BYTES_MIN) return;
    const bytes = typeof chunk === 'string' ? chunk : Buffer.from(chunk);
    this.#remember({ socket, sender, bytes, bytesRead: isInFunction ? undefined : bytesRead });
  }

  #findRepeated(lost: readonly SentRequest[], chunk: string | Uint8Array): SentRequest | undefined {
    const written = Buffer.concat([this.#tail, Buffer.from(chunk)]);
    const repeated = lost.find(({ bytes }) => written.includes(bytes));
    this.#tail = repeated === undefined ? written.subarray(-KEPT.bytes) : Buffer.alloc(0);
    return repeated;
  }

  #remember(request: SentRequest): void {
    if (this.#requests.push(request) > KEPT.requests) this.#requests.shift();
  }
}
