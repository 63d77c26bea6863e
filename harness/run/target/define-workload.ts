/**
 * Workloads that declare what their operations take and return. The compiler checks an outside system's client against
 * the declaration (client-types.ts), and so does the run (harness/client/results.ts).
 *
 * The generator decides the values, and the checkers decide what a result must be. So the declaration does not hold for
 * a copy that replaces either, such as `{ ...register, generator }`.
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

interface Declaration<Name, Declared, Checkers> extends Omit<Workload, 'name' | 'operations' | 'checkers'> {
  readonly name: Name;
  readonly operations: Declared;
  readonly checkers: Checkers;
}

/** By the list of checkers. Each workload has a list of its own. */
const declarations = new WeakMap<object, { readonly generator: unknown; readonly signatures: Signatures }>();
/** The generator that each list of `repeatable` operations was first declared with. */
const repeatableWith = new WeakMap<object, unknown>();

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
  const checkers = [...declaration.checkers];
  declarations.set(checkers, { generator, signatures });
  if (repeatable !== undefined && !repeatableWith.has(repeatable)) repeatableWith.set(repeatable, generator);
  const operations = Object.fromEntries(Object.entries(signatures).map(([f, { does }]) => [f, does]));
  const workload: Workload = { ...declaration, operations, checkers };
  return workload as TypedWorkload<Name, Declared, TagsOf<Checkers[number]['name']>>;
}

/** Undefined unless `defineWorkload` has made both the generator and the checkers of the workload. */
export function getSignatures(workload: Workload): Signatures | undefined {
  const declared = declarations.get(workload.checkers);
  if (declared === undefined) return undefined;
  return declared.generator === workload.generator ? declared.signatures : undefined;
}

/** Empty for a copy that has only inherited the list, and whose own generator may send values that work only once. */
export function listRepeatable({
  repeatable = [],
  generator,
}: Pick<Workload, 'repeatable' | 'generator'>): readonly string[] {
  return (repeatableWith.get(repeatable) ?? generator) === generator ? repeatable : [];
}
