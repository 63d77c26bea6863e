/**
 * The names that elle-cli has for `--model`. Most of them are checkers or kinds of transactions here. A name that is
 * also one of our models, such as `counter`, keeps the meaning that it has here.
 */
import { LIST_APPEND } from '../../tasks/check/properties.ts';
import type { CheckOptions } from '../../tasks/check/property.ts';

type Meaning = Pick<CheckOptions, 'checker' | 'model' | 'unordered'>;

/** Older releases of elle-cli put the name of the library first. */
const LIBRARY = /^(?:elle|jepsen|knossos)-(?=[\w-]+$)/;

const MEANINGS: Readonly<Record<string, Meaning>> = {
  // The check of isolation finds the kind of the transactions in the history.
  'rw-register': {},
  'set-full': { checker: 'set-full' },
  'long-fork': { checker: 'long-fork' },
  comments: { checker: 'causal-reverse', unordered: true },
  sequential: { checker: 'subkeys' },
  'jepsen-set': { checker: 'set' },
  'jepsen-counter': { checker: 'counter' },
  'jepsen-bank': { checker: 'bank' },
};

/** The options that mean the same as `--model` with this name. */
export function translateElleModel(
  model: string,
  { hasInit, isIsolation }: { readonly hasInit: boolean; readonly isIsolation: boolean },
): Meaning {
  const name = model.replace(LIBRARY, '');
  if (name === LIST_APPEND && isIsolation) return {};
  // Our model of a bank cannot run without the first balances.
  if (name === 'bank' && !hasInit) return { checker: 'bank' };
  const known = [model, name].find((candidate) => Object.hasOwn(MEANINGS, candidate));
  return known === undefined ? { model: name } : MEANINGS[known];
}
