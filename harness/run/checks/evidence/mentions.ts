/**
 * Links database statements to client operations by the values that they share. The statement
 * `UPDATE stock SET n = 0 WHERE id = 42` *mentions* the argument of the operation `buy 42`. The comparison is on text,
 * so it works for every database without parsing its statements.
 */
import { listScalars } from '../../../base/json.ts';
import type { Call } from '../../../history/operation.ts';
import { keyText } from '../../../history/words.ts';

export function listCallInputs({ invoke: { key, value } }: Call): string[] {
  return [...(key === undefined ? [] : [keyText(key)]), ...listScalars(value).map(([, text]) => text)];
}

/** Returns each string, number and boolean in the call's result, as text. Empty if the call never completed. */
export function listCallResults({ completion }: Call): string[] {
  return listScalars(completion?.value ?? null).map(([, text]) => text);
}

/**
 * Returns the total length of the values that the text mentions as whole words, so that a long id outweighs a small
 * number. 0 means that the text mentions none of the values.
 */
export function measureMentions(values: readonly string[], text: string): number {
  const mentioned = values.filter((value) => value !== '' && hasWord(text, value));
  return mentioned.reduce((sum, { length }) => sum + length, 0);
}

/** A word does not count after a dollar sign, so that the placeholder `$1` is no mention of the value 1. */
function hasWord(text: string, word: string): boolean {
  for (let index = text.indexOf(word); index >= 0; index = text.indexOf(word, index + 1)) {
    const before = text.charAt(index - 1);
    const after = text.charAt(index + word.length);
    if (!/[\w$]/.test(before) && !/\w/.test(after)) return true;
  }
  return false;
}
