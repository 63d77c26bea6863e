/** Expands the globs of a group in `.mocharc.js`. */
import { globSync } from 'node:fs';

export interface Group {
  readonly jobs: number;
  readonly spec: readonly string[];
  /** Files that belong to another group. */
  readonly ignore?: readonly string[];
}

/** Throws for a pattern that matches nothing, because a renamed file would leave its group unnoticed. */
export function listFiles({ spec, ignore = [] }: Group): string[] {
  const files = spec.flatMap((pattern) => {
    const matches = globSync(pattern).filter((file) => !ignore.includes(file));
    if (matches.length === 0) throw new Error(`.mocharc.js: no test file matches ${pattern}`);
    return matches.sort();
  });
  return [...new Set(files)];
}
