/**
 * Decodes the bytes of a connection into messages for a trace. Traces get published, so they never show raw bytes.
 * Statements pass the framings that hide passwords. Only the method, path and status of HTTP are read, and only the
 * type of any other message.
 */
import { attempt, tryParseJson } from '../../../base/attempt.ts';
import { type Json, type JsonObject, isJsonObject } from '../../../base/json.ts';
import { nameMessage, readRequestLine, readStatus } from '../../../simulator/application/message-names.ts';
import { type Framing, OK, UNKNOWN } from '../../../databases/framing.ts';
import { PROTOCOLS, type Wire } from '../../../databases/wire.ts';

export interface Message {
  /** Reports count and filter messages by `type`, so a type must not contain values. */
  readonly message: JsonObject & { readonly type: string };
  readonly replyTo?: Message;
}

/** The response of an instance with `start`. Its status is always 200, and its body goes into the history anyway. */
export function readOutcome(bytes: Buffer): Json {
  const outcome = tryParseJson(bytes.toString('utf8', bytes.indexOf('\r\n\r\n')).trim());
  if (!isJsonObject(outcome)) return { bytes: bytes.length };
  return outcome['type'] === 'ok' ? (outcome['value'] ?? null) : { error: outcome['message'] };
}

const HTTP: Framing = {
  isInTransaction: false,
  sent: (bytes) => [readRequestLine(bytes) ?? []].flat().map((text) => ({ text, reading: UNKNOWN })),
  received: (bytes) =>
    [readStatus(bytes) ?? []].flat().map((outcome) => ({ outcome, reply: OK, isCommit: false })),
};

/** Decodes both directions of a connection between nodes. Each write yields at least one message. */
export class ConnectionDecoder {
  #framing: Framing | undefined;
  readonly #unanswered: Message[] = [];
  readonly #wire: Wire | undefined;
  #isLogin: boolean;

  /** @param wire undefined between two instances */
  constructor(wire: Wire | undefined) {
    this.#framing = wire === undefined ? HTTP : PROTOCOLS[wire].createFraming();
    this.#wire = wire;
    this.#isLogin = wire !== undefined && PROTOCOLS[wire].showsLogin === true;
  }

  decodeRequests(bytes: Buffer): Message[] {
    return this.#read(bytes, (framing) =>
      framing.sent(bytes).map(({ text }) => {
        const verb = /^(?:\/\*.*?\*\/|[ (])*([a-z]+)/i.exec(text)?.[1].toUpperCase();
        const request = { message: { type: verb ?? 'statement', text } };
        this.#isLogin = false;
        this.#unanswered.push(request);
        return request;
      }),
    );
  }

  decodeResponses(bytes: Buffer): Message[] {
    return this.#read(bytes, (framing) =>
      framing.received(bytes).flatMap(({ outcome: text }) => {
        const replyTo = this.#unanswered.shift();
        const kind = text.startsWith('error') ? 'error reply' : 'reply';
        return replyTo ? { message: { type: `${kind} to ${replyTo.message.type}`, text }, replyTo } : [];
      }),
    );
  }

  #read(bytes: Buffer, parse: (framing: Framing) => Message[]): Message[] {
    const messages = attempt(() => this.#framing && parse(this.#framing));
    if (messages === undefined) this.#framing = undefined;
    else if (messages.length > 0) return messages;
    // `nameMessage` takes the type from the first bytes, which in a database's protocol may be the user's data.
    const type = this.#wire === undefined ? nameMessage(bytes) : 'data';
    return [{ message: { type: this.#isLogin ? 'login' : type, bytes: bytes.length } }];
  }
}
