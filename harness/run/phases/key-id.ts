/** An operation's key may be any JSON value, so the records of the later phases index keys by a string. */
import { type Json, canonical } from '../../base/json.ts';

/** Equal keys get equal ids. All operations without a key share one id. */
export function toKeyId(key: Json | undefined): string {
  return canonical(key ?? null);
}
