/**
 * The clients as Maelstrom's programs see them: c0, c1, …, each with message ids from 1. An answer is matched by
 * client and id alone, because a node may pass a request on, and let another node answer it.
 */
import type { Reply } from '../../cluster/cluster.ts';
import type { JsonObject } from '../../base/json.ts';
import type { NodeId } from '../../node/program.ts';
import { startTimer } from '../../base/time.ts';
import { DEFINITE_ERRORS, excerpt, plainBody, type Message } from './message.ts';

interface Client {
  readonly name: string;
  lastId: number;
}

interface Request {
  readonly node: NodeId;
  readonly end: (reply: Reply) => void;
}

export class Clients {
  readonly #send: (message: Message) => void;
  readonly #byName = new Map<string, Client>();
  readonly #bySession = new Map<string, Client>();
  /** By client and message id. */
  readonly #open = new Map<string, Request>();
  /** For each client, the last message that matched none of its requests. It may explain a timeout. */
  readonly #unmatched = new Map<string, string>();

  constructor(send: (message: Message) => void) {
    this.#send = send;
  }

  has(name: string): boolean {
    return this.#byName.has(name);
  }

  /** Requests of one session come from one client. Any other request comes from a new client. */
  request(node: NodeId, body: JsonObject, timeoutMs: number, session?: string): Promise<Reply> {
    const client = this.#ensureClient(session);
    const id = ++client.lastId;
    const key = `${client.name} ${id}`;
    return new Promise((resolve) => {
      const end = (reply: Reply): void => {
        cancel();
        this.#open.delete(key);
        this.#unmatched.delete(client.name);
        resolve(reply);
      };
      const cancel = startTimer(timeoutMs, () => {
        const unmatched = this.#unmatched.get(client.name);
        const mistake = `an answer needs the request's msg_id as "in_reply_to"; got ${unmatched ?? ''}`;
        end(
          unmatched === undefined
            ? { kind: 'lost', error: `no answer within ${timeoutMs} ms` }
            : { kind: 'lost', error: mistake, mistake },
        );
      });
      this.#open.set(key, { node, end });
      this.#send({ src: client.name, dest: node, body: { ...body, msg_id: id } });
    });
  }

  /** Late and repeated answers are ignored. */
  receive(message: Message): void {
    const body = plainBody(message);
    const { in_reply_to: id } = body;
    const lastId = this.#byName.get(message.dest)?.lastId ?? 0;
    if (typeof id === 'number' && id >= 1 && id <= lastId)
      this.#open.get(`${message.dest} ${id}`)?.end(toReply(body));
    else this.#unmatched.set(message.dest, excerpt(JSON.stringify(body)));
  }

  /** Ends the open requests to a node that will not answer. */
  abandon(node: NodeId, error: string): void {
    for (const request of this.#open.values())
      if (request.node === node) request.end({ kind: 'lost', error });
  }

  #ensureClient(session: string | undefined): Client {
    const known = session === undefined ? undefined : this.#bySession.get(session);
    const client = known ?? { name: `c${this.#byName.size}`, lastId: 0 };
    this.#byName.set(client.name, client);
    if (session !== undefined) this.#bySession.set(session, client);
    return client;
  }
}

function toReply(body: JsonObject): Reply {
  // Programs in Go omit the code when it is 0.
  const { type, code = 0, text } = body;
  if (type !== 'error') return { kind: 'answer', body };
  const name = Object.entries(DEFINITE_ERRORS).find(([, definite]) => definite === code)?.[0];
  const error = `${name ?? `error ${JSON.stringify(code)}`}${typeof text === 'string' ? `: ${excerpt(text)}` : ''}`;
  if (name === undefined) return { kind: 'lost', error };
  const mistake = `the nodes respond with "${error}"; handle this type of message, or choose another workload`;
  return { kind: 'refused', error, details: body, ...(name === 'not-supported' && { mistake }) };
}
