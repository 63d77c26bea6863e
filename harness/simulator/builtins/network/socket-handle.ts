/**
 * Stands in for the libuv handle of a `net.Socket`. So Node's own code still ends, destroys and counts sockets, and
 * drivers meet its real events and errors.
 */
import { AsyncResource } from 'node:async_hooks';
import { type Socket, isIP } from 'node:net';
import { readSymbol } from '../internals.ts';
import { completeLater } from '../timers.ts';
import { isLoopback } from './endpoint.ts';
import { Handle, type NetworkHost, createLookupError, createSystemError } from './handle.ts';
import { releaseParser } from './http.ts';
import type { KeepAliveOptions, Segment, SocketEnd } from './stream-end.ts';
import { UserBuffer } from './user-buffer.ts';

/** The defaults of Linux, which libuv leaves alone if the program gives no delay. */
const DEFAULT_KEEP_ALIVE: KeepAliveOptions = { idleMs: 7_200_000, intervalMs: 75_000, count: 9 };
const RECEIVE_BUFFER_BYTES = 131_072;
const READ_BYTES = 65_536;

export class SocketHandle extends Handle {
  reading = false;
  bytesRead = 0;
  bytesWritten = 0;
  /** The host name or address that the program has given to `connect`. */
  dialled = '';
  readonly #end: SocketEnd;
  #context = new AsyncResource('Simulated');
  /** The segments that have arrived while the host was paused, or the socket was not reading. */
  readonly #receiveBuffer: Segment[] = [];
  #unreadBytes = 0;
  #fin: 'received' | 'read' | undefined;
  /** Why the connection is broken. A socket that is not reading learns it only when it writes. */
  #failure: 'ECONNRESET' | 'EPIPE' | 'ETIMEDOUT' | undefined;
  #socket: Socket | undefined;
  #userBuffer: UserBuffer | undefined;
  /** The number of reads that wait for `readStart`. */
  #deferredReads = 0;
  /** The rest of the current write, which did not fit into the send buffer. It is lost if the handle closes. */
  #unsent: Uint8Array[] = [];
  #onWritten: ((error?: Error) => void) | undefined;

  constructor(host: NetworkHost, end: SocketEnd) {
    super(host, end.local, () => {
      // The kernel resets a connection that is closed with unread bytes.
      if (this.#receiveBuffer.some((segment) => typeof segment !== 'string')) end.send('reset');
      end.close();
      if (host.hasEnded) releaseParser(this.#socket);
    });
    this.#end = end;
    end.receive = (segment) => {
      this.#receiveBuffer.push(segment);
      this.#noteArrival(segment);
      host.perform('io', this.#context, this.#read);
    };
  }

  attach(socket: Socket): void {
    this.#socket = socket;
    this.#userBuffer = UserBuffer.find(socket);
    if (readSymbol(socket, 'kSetKeepAlive') !== true) return;
    const given = ['InitialDelay', 'Interval', 'Count'].map((name) =>
      readSymbol(socket, `kSetKeepAlive${name}`),
    );
    this.setKeepAlive(true, ...(given as number[]));
  }

  /** The interval and the count have the defaults of libuv. */
  setKeepAlive(isOn: boolean, seconds = 0, intervalSeconds = 1, count = 10): number {
    const isValid = Math.min(seconds, intervalSeconds, count) > 0;
    const given = { idleMs: 1000 * seconds, intervalMs: 1000 * intervalSeconds, count };
    const options = isValid ? given : DEFAULT_KEEP_ALIVE;
    this.#end.setKeepAlive(isOn ? options : undefined);
    return 0;
  }

  getAsyncId(): number {
    return this.#context.asyncId();
  }

  getProviderType(): number {
    return 0;
  }

  /** An HTTP agent hands the socket to another request, whose asynchronous context it then has. */
  asyncReset(): void {
    this.#context = new AsyncResource('Simulated');
  }

  getpeername(into: object): number {
    return this.getsockname(into, this.#end.peer.local);
  }

  readStart(): number {
    for (; this.#deferredReads > 0; this.#deferredReads--) this.#readSoon();
    return 0;
  }

  readStop(): number {
    this.reading = false;
    return 0;
  }

  write(chunks: Uint8Array[], done: (error?: Error) => void): void {
    if (this.host.hasEnded) return;
    for (const { length } of chunks) this.bytesWritten += length;
    this.#unsent = chunks;
    this.#onWritten = done;
    this.#continueWrite();
  }

  shutdown(request: { callback(): void }): number {
    const finish = (): void => {
      this.#end.send('end');
      request.callback();
    };
    completeLater(this.host, finish, 0);
    return 0;
  }

  reset(closed: () => void): number {
    if (!this.host.hasEnded) this.#end.send('reset');
    this.close(closed);
    return 0;
  }

  override close(closed?: () => void): void {
    super.close(() => {
      if (this.#onWritten !== undefined) this.#finishWrite(createSystemError('write', 'ECANCELED'));
      closed?.();
    });
    // The socket may connect again, with another handle.
    this.#socket = undefined;
  }

  #continueWrite(): void {
    const end = this.#end;
    if (this.#failure !== undefined) {
      this.#finishWrite(createSystemError('write', this.#failure));
      return;
    }
    if (this.#unsent.length > 0 && end.roomBytes > 0 && this.#socket !== undefined) {
      const bytes = takeBytes(this.#unsent, end.roomBytes);
      end.send(bytes);
      this.host.sent?.(end.peer.local.node, bytes);
    }
    if (this.#unsent.length === 0 && !end.isFull) this.#finishWrite();
    else
      end.drained = () => {
        end.drained = undefined;
        this.#context.runInAsyncScope(() => this.host.after(0, () => this.#continueWrite(), 'io'));
      };
  }

  #noteArrival(segment: Segment): void {
    if (typeof segment !== 'string') this.#countUnread(segment.length);
    else if (segment === 'end') this.#fin = 'received';
    else if (segment === 'reset' && this.#end.hasTimedOut) this.#failure ??= 'ETIMEDOUT';
    // Linux reports an RST that follows a FIN as EPIPE.
    else if (segment === 'reset') this.#failure ??= this.#fin === undefined ? 'ECONNRESET' : 'EPIPE';
  }

  #countUnread(change: number): void {
    const hadRoom = this.#unreadBytes < RECEIVE_BUFFER_BYTES;
    this.#unreadBytes += change;
    const hasRoom = this.#unreadBytes < RECEIVE_BUFFER_BYTES;
    if (hasRoom !== hadRoom) this.#end.setReading(hasRoom);
  }

  /** One read takes all bytes that have waited, whichever writes they came from. */
  #takeSegment(): Segment | undefined {
    const buffered = this.#receiveBuffer;
    let count = 0;
    let length = 0;
    for (const segment of buffered) {
      if (typeof segment === 'string' || length >= READ_BYTES) break;
      count++;
      length += segment.length;
    }
    return count > 1 ? Buffer.concat(buffered.splice(0, count) as Buffer[]) : buffered.shift();
  }

  #finishWrite(error?: Error): void {
    const onWritten = this.#onWritten;
    this.#onWritten = undefined;
    onWritten?.(error);
  }

  #createConnectError(): Error {
    const { isUnreachable, hasTimedOut, peer } = this.#end;
    const { address, port } = peer.local;
    if (isUnreachable && isIP(this.dialled) === 0 && !isLoopback(this.dialled))
      return createLookupError(this.dialled);
    const reachableCode = hasTimedOut ? 'ETIMEDOUT' : 'ECONNREFUSED';
    const code = isUnreachable ? 'EHOSTUNREACH' : reachableCode;
    return Object.assign(createSystemError('connect', code, ` ${address}:${port}`), { address, port });
  }

  #readSoon(): void {
    this.#context.runInAsyncScope(() => this.host.after(0, this.#read, 'io'));
  }

  readonly #read = (): void => {
    const socket = this.#socket;
    const wantsData = this.reading && this.#fin !== 'read';
    if (!wantsData && socket?.connecting === false) {
      this.#deferredReads++;
      // A pending write must fail even if the socket does not read.
      if (this.#failure !== undefined) this.#continueWrite();
      return;
    }
    const segment = this.#takeSegment();
    if (socket === undefined || segment === undefined || socket.destroyed) return;
    (socket as unknown as { _unrefTimer(): void })._unrefTimer();
    // As in Node's own callbacks, `read(0)` makes the stream start reading, or emit its end.
    if (typeof segment !== 'string') this.#pushBytes(socket, segment);
    else if (segment === 'open') {
      Object.assign(socket, { connecting: false });
      socket.emit('connect');
      socket.emit('ready');
      if (!socket.isPaused()) socket.read(0);
    } else if (segment === 'end') {
      this.#fin = 'read';
      socket.push(null);
      socket.read(0);
    } else if (socket.connecting) socket.destroy(this.#createConnectError());
    else socket.destroy(createSystemError('read', this.#failure ?? 'ECONNRESET'));
  };

  #pushBytes(socket: Socket, available: Buffer): void {
    const readBytes = this.#userBuffer?.size ?? READ_BYTES;
    const bytes = available.length > readBytes ? available.subarray(0, readBytes) : available;
    if (bytes.length < available.length) {
      this.#receiveBuffer.unshift(available.subarray(bytes.length));
      this.#readSoon();
    }
    this.bytesRead += bytes.length;
    this.#countUnread(-bytes.length);
    const wantsMore = (this.#userBuffer ?? socket).push(bytes);
    if (!wantsMore) this.readStop();
  }
}

/** Removes up to this many bytes from the front of the chunks. They are a copy, as a driver may reuse its buffer. */
function takeBytes(chunks: Uint8Array[], maxBytes: number): Buffer {
  let count = 0;
  let length = 0;
  while (count < chunks.length && length < maxBytes) length += chunks[count++].length;
  const taken = chunks.splice(0, count);
  if (length > maxBytes) chunks.unshift(taken[count - 1].subarray(maxBytes - length));
  return Buffer.concat(taken, Math.min(length, maxBytes));
}
