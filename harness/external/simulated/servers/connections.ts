/**
 * The kernel's part in the connections of one start of a server: which processes hold each, and which one reads it.
 * PostgreSQL accepts a connection in one process, and serves it in a child.
 */
import { addTo } from '../../../base/collections.ts';
import type { Segment, StreamEnd } from '../../../simulator/builtins/network/stream-end.ts';
import { INPUT_MAX, type Input } from './keeper.ts';

interface Connection {
  readonly end: StreamEnd;
  /** Empty until the server accepts it. */
  readonly holders: Set<number>;
  reader?: number;
  /** What has arrived before there was a reader. */
  readonly early: Input[];
}

export class Connections {
  readonly #open = new Map<number, Connection>();
  readonly #unsent = new Map<number, Buffer[]>();
  readonly #deliver: (pid: number, inputs: Input[]) => void;
  readonly #rewrite: ((bytes: Buffer) => Buffer) | undefined;
  #lastId = 0;

  constructor(deliver: (pid: number, inputs: Input[]) => void, rewrite?: (bytes: Buffer) => Buffer) {
    this.#deliver = deliver;
    this.#rewrite = rewrite;
  }

  /** The server numbers its connections in the same way. */
  add(end: StreamEnd): void {
    const id = ++this.#lastId;
    const connection: Connection = { end, holders: new Set(), early: [] };
    this.#open.set(id, connection);
    end.receive = (segment) => {
      if (!this.#open.has(id)) return;
      if (connection.reader === undefined) connection.early.push(...toInputs(id, segment));
      else this.#deliver(connection.reader, toInputs(id, segment));
    };
  }

  hold(id: number, pid: number): void {
    this.#open.get(id)?.holders.add(pid);
  }

  inherit(parent: number, child: number): void {
    for (const { holders } of this.#open.values()) if (holders.has(parent)) holders.add(child);
  }

  setReader(id: number, pid: number): void {
    const connection = this.#open.get(id);
    if (connection === undefined) return;
    connection.reader = pid;
    if (connection.early.length > 0) this.#deliver(pid, connection.early.splice(0));
  }

  /** The bytes of a turn leave as one segment, at `flush`. */
  write(id: number, bytes: Buffer): void {
    addTo(this.#unsent, id, bytes);
  }

  flush(): void {
    for (const [id, parts] of this.#unsent) {
      const bytes = parts.length === 1 ? parts[0] : Buffer.concat(parts);
      this.#open.get(id)?.end.send(this.#rewrite?.(bytes) ?? bytes);
      this.#unsent.delete(id);
    }
  }

  release(id: number, pid: number): void {
    const connection = this.#open.get(id);
    if (connection?.holders.delete(pid) !== true || connection.holders.size > 0) return;
    this.flush();
    this.#open.delete(id);
    connection.end.close();
  }

  releaseAll(pid: number): void {
    for (const id of this.#open.keys()) this.release(id, pid);
  }

  /** As Linux does when a process dies: RST if the connection was not accepted or has unread bytes, and else FIN. */
  closeAll(unread: readonly Input[]): void {
    this.flush();
    for (const [id, { end, reader }] of this.#open) {
      if (reader === undefined || unread.some(({ kind, subject }) => kind === 'bytes' && subject === id))
        end.send('reset');
      end.close();
    }
    this.#open.clear();
  }
}

function toInputs(subject: number, segment: Segment): Input[] {
  if (typeof segment === 'string') return [{ kind: segment === 'end' ? 'end' : 'reset', subject }];
  const inputs: Input[] = [];
  for (let at = 0; at < segment.length; at += INPUT_MAX)
    inputs.push({ kind: 'bytes', subject, bytes: segment.subarray(at, at + INPUT_MAX) });
  return inputs;
}
