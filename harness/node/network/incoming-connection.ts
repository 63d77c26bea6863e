/**
 * Reads a connection from a peer: its hello, and then messages and probes. The reader acknowledges the bytes soon,
 * but not after every message, because that would cost as much as the messages themselves. A frame that is damaged,
 * malformed or meant for another node (ports are reused) ends the connection and nothing else. Frames before it still
 * count.
 */
import type { Socket } from 'node:net';
import { messageOf } from '../../base/errors.ts';
import { isJsonObject, type Json } from '../../base/json.ts';
import {
  DamagedFrame,
  decodeFrame,
  encodeFrame,
  FRAME,
  splitFrames,
  FrameSplitter,
  type Frame,
} from './frames.ts';
import type { NodeId } from '../program.ts';

/** Maximum delay of an acknowledgement in milliseconds. Far below the sender's timeout (peer-connection.ts). */
const ACK_DELAY_MS = 20;

export interface IncomingEvents {
  expects(from: Json | undefined, to: Json | undefined): from is NodeId;
  /** The peer has said hello. */
  opened(from: NodeId): void;
  ended(from: NodeId): void;
  message(from: NodeId, message: Json, bytes?: Uint8Array): void;
  probe(from: NodeId, nonce: string): void;
  /** The connection was malformed or had a damaged frame, and is now closed. */
  refused(from: NodeId | undefined, reason: string, damaged: boolean): void;
}

/** Reads a connection until it ends. An error of the message handler is not caught, so that it crashes the program. */
export function readConnection(socket: Socket, events: IncomingEvents): void {
  const splitter = new FrameSplitter();
  let from: NodeId | undefined;
  let bytesRead = 0;
  let ackTimer: NodeJS.Timeout | undefined;

  const acknowledge = (): void => {
    ackTimer = undefined;
    socket.write(encodeFrame(FRAME.ack, { bytes: bytesRead }));
  };

  const handleFrame = ({ kind, body, bytes }: Frame): Error | undefined => {
    const fields = isJsonObject(body) ? body : {};
    if (from === undefined) {
      if (kind !== FRAME.hello) return new Error(`expected a hello first, found a frame of kind ${kind}`);
      if (!events.expects(fields['from'], fields['to']))
        return new Error(`a handshake meant for a different node: ${JSON.stringify(body)}`);
      from = fields['from'];
      events.opened(from);
    } else if (kind === FRAME.message) {
      events.message(from, body, bytes);
    } else if (kind === FRAME.probe && typeof fields['nonce'] === 'string') {
      events.probe(from, fields['nonce']);
    } else {
      return new Error(`unexpected frame of kind ${kind}`);
    }
    return undefined;
  };

  const refuse = (error: Error): void => {
    events.refused(from, error.message, error instanceof DamagedFrame);
    socket.destroy();
  };

  socket.on('data', (chunk: Buffer) => {
    const frames = catchParseError(() => splitFrames(splitter.push(chunk)));
    if (frames instanceof Error) {
      refuse(frames);
      return;
    }
    const awaitsHello = from === undefined;
    for (const bytes of frames) {
      const frame = catchParseError(() => decodeFrame(bytes));
      const problem = frame instanceof Error ? frame : handleFrame(frame);
      if (problem !== undefined) {
        refuse(problem);
        return;
      }
    }
    bytesRead += chunk.length;
    // Only a recognised peer receives an acknowledgement. That tells the peer that it has reached the right node.
    if (from === undefined) return;
    if (awaitsHello) acknowledge();
    else ackTimer ??= setTimeout(acknowledge, ACK_DELAY_MS);
  });
  // 'close' follows, and the peer dials again.
  socket.on('error', () => undefined);
  socket.on('close', () => {
    clearTimeout(ackTimer);
    if (from !== undefined) events.ended(from);
  });
}

function catchParseError<T>(parse: () => T): T | Error {
  try {
    return parse();
  } catch (error) {
    return error instanceof Error ? error : new Error(messageOf(error));
  }
}
