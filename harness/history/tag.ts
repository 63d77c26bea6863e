/**
 * Tags tell the compiler the names of checkers and workloads. A tag is an optional property that never exists. So a
 * tagged type accepts all that the plain type accepts, and `[register].push(counter)` compiles. A literal type would
 * refuse that.
 */

/** A marker with which `defineTarget` checks the names of operations and checkers. It does not exist at run time. */
export type Tag<Name extends string, Content = never> = { readonly [Each in Name as `is ${Each}`]?: Content };

/** The names in the tags of a type, or `string` if it has none. */
export type TagsOf<T> = T extends unknown
  ? [keyof T & `is ${string}`] extends [never]
    ? string
    : Unprefixed<keyof T>
  : never;

type Unprefixed<Key> = Key extends `is ${infer Name}` ? Name : never;

/** Records a checker's name in its type, as in `Checker & Named<'fencing'>`. A copy with another name loses the tag. */
export type Named<Name extends string> = {
  /** The checker's name. */
  readonly name: string & Tag<Name>;
};
