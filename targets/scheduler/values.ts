/** Inputs, effects and errors go into the log of every node. So they must be JSON, and small. */
import { nonJsonPart } from '../lib/user-values.ts';

/** The longest value, in characters of JSON. */
const LENGTH_MAX = 16_384;

/** Why a value cannot be stored, such as "a bigint"; undefined if it can. */
export function findFlaw(value: unknown): string | undefined {
  const flaw = nonJsonPart(value);
  if (flaw !== undefined) return flaw;
  return JSON.stringify(value).length > LENGTH_MAX ? `more than ${LENGTH_MAX} characters` : undefined;
}
