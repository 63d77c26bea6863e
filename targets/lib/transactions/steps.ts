/**
 * The steps of a transaction, and what they do to a store. Under each key there is a value, a list or an account; the
 * key `["account", name]` names an account. A key without a value reads as null, so writing null deletes it. All steps
 * take effect together, or none does.
 */
import { canonical, textBytes, type Json, type JsonObject } from '../../../harness/base/json.ts';
import { Refusal } from '../../../harness/node/program.ts';
import { malformed } from '../requests.ts';
import { fits, KEY_BYTES_MAX, PIECE_BYTES_MAX, VALUE_BYTES_MAX } from '../sizes.ts';
import { shortened } from '../user-values.ts';

/** Reads a key, sets its value, deletes it, appends to its list, or adds an amount to its account. */
export type Step = readonly ['r' | 'w' | 'delete' | 'append' | 'add', Json, Json];

export const OPENING_BALANCE = 100;

/** Each step holds locks and is sent between nodes, so a transaction is limited. */
export const STEPS_MAX = 100;

const STEP_FORMS =
  '["r", key, null], ["w", key, value], ["delete", key, null], ["append", key, element] or ' +
  '["add", ["account", name], integer]';
const SHOWN_STEP_LENGTH_MAX = 200;

export const isAccount = (key: Json): boolean =>
  Array.isArray(key) && key.length === 2 && key[0] === 'account';

export const isRead = ([f]: Step): boolean => f === 'r';

function isStep(item: Json): item is Step {
  if (!Array.isArray(item) || item.length !== 3) return false;
  const [f, key, value] = item as readonly Json[];
  if (f === 'r') return value === null;
  if (f === 'add') return isAccount(key) && Number.isSafeInteger(value);
  return (f === 'w' || f === 'append' || (f === 'delete' && value === null)) && !isAccount(key);
}

export const isSteps = (value: Json | undefined): value is readonly Step[] =>
  Array.isArray(value) && (value as readonly Json[]).every(isStep);

/** What is wrong with a step, as the rest of a sentence that begins "step 2". Undefined for a valid step. */
export function flawOf(item: Json): string | undefined {
  if (!isStep(item)) return `is ${shortened(canonical(item), SHOWN_STEP_LENGTH_MAX)}; expected ${STEP_FORMS}`;
  if (!fits(item[1], KEY_BYTES_MAX)) return `has a key of more than ${KEY_BYTES_MAX} bytes as JSON`;
  return fits(item[2]) ? undefined : `has a value of more than ${VALUE_BYTES_MAX} bytes as JSON`;
}

export function stepsOf({ steps = null }: JsonObject): readonly Step[] {
  if (!Array.isArray(steps) || steps.length === 0 || steps.length > STEPS_MAX) {
    throw malformed('steps', `must be a list of 1 to ${STEPS_MAX} steps`);
  }
  for (const [at, item] of (steps as readonly Json[]).entries()) {
    const flaw = flawOf(item);
    if (flaw !== undefined) throw new Refusal(`bad-request: step ${at + 1} ${flaw}`);
  }
  return steps as readonly Step[];
}

/** The value that each step read (null for the other steps), and the new values by canonical key. */
export interface Effects {
  readonly results: readonly Json[];
  readonly writes: ReadonlyMap<string, Json>;
}

/** The limit exists because the results travel in one message, and the new values are one record of the journal. */
const tooLarge = (verb: 'reads' | 'changes'): string =>
  `too-large: the transaction ${verb} more than ${PIECE_BYTES_MAX} bytes at one node; divide it`;

/**
 * Performs the steps on a store, without changing it. Returns the reason if one of them is impossible.
 *
 * @param values the store's values by canonical key
 */
export function perform(steps: readonly Step[], values: ReadonlyMap<string, Json>): Effects | string {
  const writes = new Map<string, Json>();
  const results: Json[] = [];
  let readBytes = 0;
  for (const [f, key, value] of steps) {
    const name = canonical(key);
    const current = writes.has(name) ? writes.get(name) : values.get(name);
    const held = current ?? (isAccount(key) ? OPENING_BALANCE : null);
    results.push(f === 'r' ? held : null);
    if (f === 'r') {
      readBytes += textBytes(held);
      if (readBytes > PIECE_BYTES_MAX) return tooLarge('reads');
      continue;
    }
    const next = applyStep(f, held, value);
    if (typeof next === 'string') return next;
    writes.set(name, next.value);
  }
  return checkWriteSizes(writes) ?? { results, writes };
}

/** The value after the step, or the reason why the step is impossible. */
function applyStep(f: Step[0], held: Json, value: Json): { readonly value: Json } | string {
  if (f === 'append') {
    const list = held ?? [];
    return Array.isArray(list) ? { value: [...(list as readonly Json[]), value] } : 'not-a-list';
  }
  if (f !== 'add') return { value };
  const balance = Number(held) + Number(value);
  if (!Number.isSafeInteger(balance)) return `too-large: a balance is at most ${Number.MAX_SAFE_INTEGER}`;
  return balance >= 0 ? { value: balance } : 'insufficient-funds';
}

/** A short request can still write much, because each append writes its whole list again. */
function checkWriteSizes(writes: Effects['writes']): string | undefined {
  let total = 0;
  for (const [name, value] of writes) {
    const bytes = textBytes(value);
    if (bytes > VALUE_BYTES_MAX) return `too-large: the list ${name} would exceed ${VALUE_BYTES_MAX} bytes`;
    total += bytes;
    if (total > PIECE_BYTES_MAX) return tooLarge('changes');
  }
  return undefined;
}
