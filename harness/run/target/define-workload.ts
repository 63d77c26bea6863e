/**
 * `defineWorkload`, with which a workload declares its signatures. Users often copy a workload and replace a part, as
 * in `{ ...register, generator }`, and the signatures do not hold for a copy with other values or checkers. A field
 * would be copied along, so the signatures are kept in a WeakMap, together with the generator that they describe.
 */
import type { Signatures } from '../../client/signature.ts';
import type { Checker } from '../../history/checker.ts';
import type { Tag, TagsOf } from '../../history/tag.ts';
import type { Workload } from './workload.ts';

export { type Signatures, is } from '../../client/signature.ts';

/** A workload whose type records its operations and the names of its checkers. */
export type TypedWorkload<Name extends string, Declared, Checkers extends string> = Workload & {
  readonly generator: Workload['generator'] & Tag<Name, Declared>;
  readonly checkers: Workload['checkers'] & Tag<Checkers>;
};

/** The argument of `defineWorkload`: a workload whose `operations` are signatures, and not just descriptions. */
interface Declaration<Name, Declared, Checkers> extends Omit<Workload, 'name' | 'operations' | 'checkers'> {
  readonly name: Name;
  readonly operations: Declared;
  readonly checkers: Checkers;
}

/** The signatures of each defined workload, with their generator. The key is the workload's `checkers` array. */
const declarationsByCheckers = new WeakMap<
  object,
  { readonly generator: unknown; readonly signatures: Signatures }
>();
/** For each `repeatable` array, the generator of the first workload that was defined with it. */
const generatorsByRepeatable = new WeakMap<object, unknown>();

/**
 * Defines a workload with typed operations.
 * @example
 * import { defineWorkload, fromFunction, is } from 'splitbrain';
 * const likes = defineWorkload({
 *   name: 'likes',
 *   summary: 'like a post, and count its likes',
 *   operations: {
 *     add: { does: '{ value } adds likes', value: is.number },
 *     read: { does: 'returns the number of likes', returns: is.number },
 *   },
 *   generator: () => fromFunction((index) => (index % 2 ? { f: 'read', value: null } : { f: 'add', value: 1 })),
 *   checkers: [linearizable(models.counter)],
 * });
 */
export function defineWorkload<
  const Name extends string,
  Declared extends Signatures,
  const Checkers extends readonly Checker[],
>(
  declaration: Declaration<Name, Declared, Checkers>,
): TypedWorkload<Name, Declared, TagsOf<Checkers[number]['name']>> {
  const { generator, repeatable, operations: signatures } = declaration;
  // The copy gives this workload a key of its own, even if several workloads share one array of checkers.
  const checkers = [...declaration.checkers];
  declarationsByCheckers.set(checkers, { generator, signatures });
  if (repeatable !== undefined && !generatorsByRepeatable.has(repeatable))
    generatorsByRepeatable.set(repeatable, generator);
  const operations = Object.fromEntries(Object.entries(signatures).map(([f, { does }]) => [f, does]));
  const workload: Workload = { ...declaration, operations, checkers };
  return workload as TypedWorkload<Name, Declared, TagsOf<Checkers[number]['name']>>;
}

/** Returns undefined if the workload was not made by `defineWorkload`, or has other checkers or another generator. */
export function getSignatures(workload: Workload): Signatures | undefined {
  const declared = declarationsByCheckers.get(workload.checkers);
  if (declared === undefined) return undefined;
  return declared.generator === workload.generator ? declared.signatures : undefined;
}

/**
 * Returns the operations that may be sent again with the same key and value (`Workload.repeatable`). Empty for a copy
 * that has inherited the list but replaced the generator, because the new generator's values may work only once.
 */
export function listRepeatable({
  repeatable = [],
  generator,
}: Pick<Workload, 'repeatable' | 'generator'>): readonly string[] {
  const originalGenerator = generatorsByRepeatable.get(repeatable) ?? generator;
  return originalGenerator === generator ? repeatable : [];
}
