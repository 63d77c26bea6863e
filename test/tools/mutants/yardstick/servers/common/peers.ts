/**
 * Messages between nodes, as lines of JSON. A node sends on its own connection to each peer, and opens it again when it
 * breaks. So a message can be lost, and a message on an old connection can arrive after newer messages.
 */
import { type Socket, connect, createServer } from 'node:net';
import { NODES, PEER_ADDRESS, SELF } from './cluster.ts';

const CONNECT_TIMEOUT_MS = 1000;
/** A firewall may forget a connection and drop its packets. TCP would notice that only after many minutes. */
const CONNECTION_AGE_MS_MAX = 20_000;
/** Further messages to a peer that does not read are dropped. */
const BUFFERED_BYTES_MAX = 64 * 1024;

export class Peers<Message extends { readonly type: string }> {
  readonly #sockets = new Map<number, Socket>();

  constructor(receive: (message: Message, from: number) => void) {
    createServer((socket) => {
      let partialLine = '';
      socket.setEncoding('utf8');
      socket.on('error', () => socket.destroy());
      socket.on('data', (text: string) => {
        const lines = (partialLine + text).split('\n');
        partialLine = lines.pop() ?? '';
        for (const line of lines) {
          const message = JSON.parse(line) as Message & { from: number };
          receive(message, message.from);
        }
      });
    }).listen(PEER_ADDRESS);
  }

  send(to: number, message: Message): void {
    const socket = this.#sockets.get(to) ?? this.#connect(to);
    if (socket.writable && socket.writableLength < BUFFERED_BYTES_MAX)
      socket.write(`${JSON.stringify({ ...message, from: SELF })}\n`);
  }

  #connect(to: number): Socket {
    const socket = connect({ ...NODES[to], noDelay: true });
    const timeout = setTimeout(() => socket.destroy(), CONNECT_TIMEOUT_MS);
    const renewal = setTimeout(() => socket.destroy(), CONNECTION_AGE_MS_MAX);
    socket.on('connect', () => clearTimeout(timeout));
    socket.on('error', () => socket.destroy());
    socket.on('close', () => {
      clearTimeout(timeout);
      clearTimeout(renewal);
      this.#sockets.delete(to);
    });
    // Node reports that the peer has closed a socket only while that socket is being read.
    socket.resume();
    this.#sockets.set(to, socket);
    return socket;
  }
}
