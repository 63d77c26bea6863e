/**
 * Tags carry the names of checkers and workloads in their types. A tag is an optional property that never exists at run
 * time, so a tagged type accepts every value of the plain type. With a literal type for the name, code such as
 * `[register].push(counter)` would not compile.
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
