/**
 * Applies a patch in memory, for hook.ts. Each edit also gets a probe before the statement that it changes. So the
 * measured search itself tells whether the patched lines ran, and V8's counters stay free for the search.
 */
import { existsSync, mkdtempSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { transformSync } from 'esbuild';
import ts from 'typescript';
import { HarnessError, messageOf } from '../../../../harness/base/errors.ts';
import type { Mistake } from './mistake.ts';

type Patch = Mistake['patch'];

const PROJECT = new URL('../../../../', import.meta.url);

interface Patched {
  /** The new text of each file, by its URL. */
  readonly sources: ReadonlyMap<string, string>;
  /** Numbers of the edits that have a probe. An edit outside of all functions has none. */
  readonly probed: readonly number[];
}

export interface Planting {
  /** Options for Node.js that apply the patch. */
  readonly nodeArgs: readonly string[];
  /** For each edit with a probe, the number of runs in pool processes that have passed it. */
  readonly passes: () => number[];
}

/** Prepares the hook in a new folder within `parent`. Throws like `patched`. */
export function plant(patch: Patch, parent: string): Planting {
  const { sources, probed } = patched(patch);
  const folder = mkdtempSync(join(parent, 'patch-'));
  writeFileSync(join(folder, 'sources.json'), JSON.stringify([...sources]));
  const hook = new URL('./hook.ts', import.meta.url);
  hook.searchParams.set('folder', folder);
  const runsOf = (edit: number): number =>
    statSync(join(folder, `passed-${edit}`), { throwIfNoEntry: false })?.size ?? 0;
  return { nodeArgs: ['--import', hook.href], passes: () => probed.map(runsOf) };
}

/** Throws a HarnessError unless each `find` occurs exactly once, and each file parses afterwards. */
export function patched(patch: Patch, read: (url: URL) => string = textOf): Patched {
  if (patch.length === 0) throw new HarnessError('the patch has no edits');
  const sources = new Map<string, string>();
  const probed: number[] = [];
  for (const [file, edits] of Map.groupBy(patch, (edit) => edit.file)) {
    const url = new URL(file, PROJECT);
    const { text, changes } = edited(read(url), edits);
    const tree = ts.createSourceFile(file, text, ts.ScriptTarget.Latest);
    const insertions = changes.flatMap(({ edit, at }) => {
      const own = probeIn(tree, at, `plantedPassed[${patch.indexOf(edit)}] = true`);
      if (own.length > 0) probed.push(patch.indexOf(edit));
      return own;
    });
    const source = insertions
      .toSorted((a, b) => b.at - a.at)
      .reduce((all, { at, code }) => all.slice(0, at) + code + all.slice(at), text);
    requireSyntax(file, source);
    sources.set(url.href, source);
  }
  return { sources, probed };
}

/** The text of one file after its edits, without probes. Throws like `patched`. */
export function applyPatch(file: string, original: string, edits: Patch): string {
  const { text } = edited(original, edits);
  requireSyntax(file, text);
  return text;
}

function textOf(url: URL): string {
  if (!existsSync(url)) throw new HarnessError(`${url.pathname}: there is no such file`);
  return readFileSync(url, 'utf8');
}

/** The text after the edits, and where in it each edit changes its first character. */
function edited(
  original: string,
  edits: Patch,
): { text: string; changes: { edit: Patch[number]; at: number }[] } {
  const found = edits.map((edit) => ({ edit, start: placeOf(edit, original) }));
  let [text, done] = ['', 0];
  const changes = found
    .toSorted((a, b) => a.start - b.start)
    .map(({ edit, start }) => {
      const { file, find, replace } = edit;
      if (start < done) throw new HarnessError(`${file}: two edits overlap; make them one`);
      let same = 0;
      while (same < find.length && find[same] === replace[same]) same++;
      text += original.slice(done, start);
      const at = text.length + same;
      text += replace;
      done = start + find.length;
      return { edit, at };
    });
  return { text: text + original.slice(done), changes };
}

function placeOf({ file, find, replace }: Patch[number], text: string): number {
  if (find === replace) throw new HarnessError(`${file}: an edit changes nothing`);
  const start = text.indexOf(find);
  if (start >= 0 && start === text.lastIndexOf(find)) return start;
  const how = start < 0 ? 'does not occur' : 'occurs more than once';
  throw new HarnessError(`${file}: ${JSON.stringify(find)} ${how}; "find" must occur exactly once`);
}

function requireSyntax(file: string, source: string): void {
  try {
    transformSync(source, { loader: 'ts', sourcefile: file });
  } catch (cause) {
    throw new HarnessError(`the patched file does not parse: ${messageOf(cause)}`, { cause });
  }
}

interface Insertion {
  readonly at: number;
  readonly code: string;
}

/** Insertions that run `probe` just before the innermost statement or arrow function's body around `at`. */
function probeIn(node: ts.Node, at: number, probe: string): Insertion[] {
  const child = ts.forEachChild(node, (one) => (one.pos <= at && at < one.end ? one : undefined));
  const inner = child === undefined ? [] : probeIn(child, at, probe);
  if (inner.length > 0) return inner;
  // Without a child, the edit has deleted the last statement of the block.
  if (ts.isBlock(node)) return [{ at: child?.pos ?? node.end - 1, code: `;${probe};` }];
  if (child === undefined) return [];
  if (ts.isCaseOrDefaultClause(node) && ts.isStatement(child)) return [{ at: child.pos, code: `;${probe};` }];
  if (!ts.isArrowFunction(node) || child !== node.body) return [];
  return [
    { at: child.pos, code: `(${probe},` },
    { at: child.end, code: ')' },
  ];
}
