/**
 * Finds misspelt fields in the objects that users write. Their files run without a type check, and an optional field
 * that is overlooked, such as `invariant` for `invariants`, gives a pass for something that was never tested.
 * These objects may also carry data of the user's own, so only a near miss is refused.
 */
import { isMainThread } from 'node:worker_threads';
import { UsageError, findSimilarName } from '../errors.ts';
import { printable } from '../words.ts';

/** Up to this length, another first letter makes another word: `date` is not a misspelt `rate`. */
const SHORT_NAME = 6;

const warned = new Set<string>();

/** Lists the fields of a type: `listFields<Need>()('unmet', …)`. It does not compile if one is missing. */
export function listFields<Type>() {
  return <const Names extends readonly (keyof Type & string)[]>(
    ...names: Names & ([Exclude<keyof Type, Names[number]>] extends [never] ? unknown : never)
  ): readonly string[] => names;
}

/**
 * Throws a UsageError for a near miss of a known field, and warns of other unknown fields. Names that begin with `_`
 * are the user's own.
 *
 * @param place such as `likes.ts: workloads.0`
 */
export function checkFields(value: unknown, known: readonly string[], place: string): void {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return;
  // An instance of a class keeps its private state in fields, so it gets no warning.
  const isInstance = Object.getPrototypeOf(Object.getPrototypeOf(value) ?? Object.prototype) !== null;
  for (const name of Object.keys(value)) {
    if (known.includes(name) || name.startsWith('_')) continue;
    const meant = findSimilarName(name, known);
    const hint = meant === undefined ? '' : ` (did you mean ${meant}?)`;
    const remedy = `If the field is intentional, rename it to "_${name}"`;
    if (meant !== undefined && isNearMiss(value, name, meant))
      throw new UsageError(`${place}: there is no field "${name}"${hint}. ${remedy}`);
    if (!isInstance) warnOnce(`${place}: the unknown field "${name}" is ignored${hint}. ${remedy}`);
  }
}

function isNearMiss(value: object, name: string, meant: string): boolean {
  if (name.length <= SHORT_NAME && !meant.startsWith(name[0].toLowerCase())) return false;
  const present: unknown = Reflect.get(value, meant);
  if (present === undefined) return true;
  // `{ ...register, checker: [mine] }` was meant to replace `checkers`. `notes: '…'` beside `nodes: 3` is harmless.
  return typeof present === typeof Reflect.get(value, name) && Math.abs(name.length - meant.length) <= 1;
}

/** Threads stay silent, because they load what the main thread has loaded before. */
export function warnOnce(message: string): void {
  if (isMainThread && !warned.has(message))
    process.stderr.write(`splitbrain warning: ${printable(message)}\n`);
  warned.add(message);
}
