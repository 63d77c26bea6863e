/**
 * A mutant: a patch that puts a bug into a correct target. Unlike a broken variant, it is not part of the product.
 */
export interface Mistake {
  readonly name: string;
  readonly target: string;
  /** One sentence. */
  readonly mistake: string;
  /** The claim that it breaks, and how, in a sentence or two. */
  readonly breaks: string;
  /** The published bug that it follows, only if you are sure of it. */
  readonly after?: string;
  readonly patch: readonly { readonly file: string; readonly find: string; readonly replace: string }[];
  /** Arguments of `explore` that narrow the search, to show a missed mistake to be a real bug. */
  readonly witness?: string;
}
