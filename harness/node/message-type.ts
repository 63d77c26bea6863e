/**
 * The type of a message between nodes, for faults that choose messages by type. Programs declare no types, so the type
 * is read from the fields by which programs usually tell their messages apart.
 */
import { isJsonObject, type Json, type JsonObject } from '../base/json.ts';

/** Fields that wrap the message proper. */
const ENVELOPES = ['body', 'request', 'answer', 'payload', 'message'];

/** `vote`, `store.get`, or for a message without a named type its first fields: `answer.found+value`. */
export function readMessageType(message: Json): string {
  if (!isJsonObject(message)) return 'message';
  const named = readTypeField(message);
  if (named !== undefined) return named;
  for (const envelope of ENVELOPES) {
    const inner = message[envelope];
    if (!isJsonObject(inner)) continue;
    const { service } = message;
    return `${typeof service === 'string' ? service : envelope}.${readMessageType(inner)}`;
  }
  return Object.keys(message).slice(0, 2).join('+') || 'empty';
}

function readTypeField({ type, kind, f, op, method }: Partial<JsonObject>): string | undefined {
  const name = type ?? kind ?? f ?? op ?? method;
  return typeof name === 'string' ? name : undefined;
}
