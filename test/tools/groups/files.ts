/** Expands the globs of a group or a tier in `.mocharc.js`. */
import { globSync } from 'node:fs';

export interface Selection {
  readonly spec: readonly string[];
  readonly ignore?: readonly string[];
}

/** Throws for a name that matches nothing, because a renamed file would leave its tier unnoticed. */
export function listFiles({ spec, ignore = [] }: Selection): string[] {
  const ignored = new Set(ignore.flatMap(expand));
  return [...new Set(spec.flatMap(expand))].filter((file) => !ignored.has(file));
}

function expand(pattern: string): string[] {
  // Each name in braces must match by itself.
  const [braces, names] = /\{([^{}]*)\}/.exec(pattern) ?? [];
  if (braces !== undefined) return names.split(',').flatMap((name) => expand(pattern.replace(braces, name)));
  const matches = globSync(pattern);
  if (matches.length === 0) throw new Error(`.mocharc.js: no test file matches ${pattern}`);
  return matches.sort();
}
