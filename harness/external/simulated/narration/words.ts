/**
 * Puts the bytes of a connection into words. Traces get published, so no byte is shown as it is: statements pass the
 * framings that hide passwords, of HTTP only the method, the path and the status are read, and of other messages
 * only the type.
 */
import { attempt, tryParseJson } from '../../../base/attempt.ts';
import { type Json, type JsonObject, isJsonObject } from '../../../base/json.ts';
import { nameMessage, readRequestLine, readStatus } from '../../../simulator/application/message-names.ts';
import { type Framing, OK, UNKNOWN } from '../../../databases/framing.ts';
import { PROTOCOLS, type Wire } from '../../../databases/wire.ts';

export interface Said {
  /** Types are counted and filtered by, so they have no values in them. */
  readonly message: JsonObject & { readonly type: string };
  readonly replyTo?: Said;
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

/** The two directions of a connection between nodes. Each write says at least one thing. */
export class Dialogue {
  #framing: Framing | undefined;
  readonly #unanswered: Said[] = [];
  readonly #wire: Wire | undefined;
  #isLogin: boolean;

  /** @param wire undefined between two instances */
  constructor(wire: Wire | undefined) {
    this.#framing = wire === undefined ? HTTP : PROTOCOLS[wire].createFraming();
    this.#wire = wire;
    this.#isLogin = wire !== undefined && PROTOCOLS[wire].showsLogin === true;
  }

  ask(bytes: Buffer): Said[] {
    return this.#read(bytes, (framing) =>
      framing.sent(bytes).map(({ text }) => {
        const verb = /^(?:\/\*.*?\*\/|[ (])*([a-z]+)/i.exec(text)?.[1].toUpperCase();
        const said = { message: { type: verb ?? 'statement', text } };
        this.#isLogin = false;
        this.#unanswered.push(said);
        return said;
      }),
    );
  }

  answer(bytes: Buffer): Said[] {
    return this.#read(bytes, (framing) =>
      framing.received(bytes).flatMap(({ outcome: text }) => {
        const replyTo = this.#unanswered.shift();
        const kind = text.startsWith('error') ? 'error reply' : 'reply';
        return replyTo ? { message: { type: `${kind} to ${replyTo.message.type}`, text }, replyTo } : [];
      }),
    );
  }

  #read(bytes: Buffer, parse: (framing: Framing) => Said[]): Said[] {
    const said = attempt(() => this.#framing && parse(this.#framing));
    if (said === undefined) this.#framing = undefined;
    else if (said.length > 0) return said;
    // What a database is sent has the user's data where other messages have their type.
    const type = this.#wire === undefined ? nameMessage(bytes) : 'data';
    return [{ message: { type: this.#isLogin ? 'login' : type, bytes: bytes.length } }];
  }
}
