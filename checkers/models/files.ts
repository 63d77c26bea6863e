/**
 * Files that are written once, and then renamed and removed. A folder is only a common prefix of paths, and no file has
 * the path of a folder. A refusal is a result like any other, so the model also judges whether it was justified.
 *
 * The model shares no code with the target `dfs`, so that a bug in its rules cannot hide in both.
 */
import { equal, isJsonObject, type Json } from '../../harness/base/json.ts';
import { show } from '../../harness/history/words.ts';
import { defineModel } from './model.ts';
import type { ModelOperation } from './operation.ts';

type File = Readonly<{ text: string; length: number }>;
type Files = Readonly<Record<string, File>>;
type Moves = readonly (readonly [from: string, to: string])[];
type Argument = File & Readonly<{ path: string; moves: Moves }>;

const isUnder = (path: string, folder: string): boolean => path.startsWith(`${folder}/`);
const pathsAt = (files: Files, at: string): string[] =>
  Object.keys(files).filter((path) => path === at || isUnder(path, at));

function listClashes(path: string, others: readonly string[]): string[] {
  return others.flatMap((other) => {
    if (other === path) return 'exists';
    return isUnder(other, path) || isUnder(path, other) ? 'conflict' : [];
  });
}

/** All reasons to refuse the operation. The file system may give any of them. */
function listRefusalReasons(files: Files, f: string, { path, moves }: Argument): string[] {
  const paths = Object.keys(files);
  if (f === 'write' || f === 'upload') return listClashes(path, paths);
  if (f === 'read') return paths.includes(path) ? [] : ['missing'];
  if (f !== 'rename') return [];
  return moves.flatMap(([from, to], at) => {
    const earlier = moves.slice(0, at);
    const isThere = paths.includes(from) && earlier.every(([moved]) => moved !== from);
    return [
      ...(isThere ? [] : ['missing']),
      ...listClashes(to, [...paths, ...earlier.map((move) => move[1])]),
    ];
  });
}

function applyChange(files: Files, f: string, { path, text, length, moves }: Argument): Files {
  if (f === 'write' || f === 'upload') return { ...files, [path]: { text, length } };
  const entries = Object.entries(files);
  if (f === 'remove') return Object.fromEntries(entries.filter(([at]) => !pathsAt(files, path).includes(at)));
  const moved = new Map(moves);
  return Object.fromEntries(entries.map(([at, file]) => [moved.get(at) ?? at, file]));
}

function expectedResult(files: Files, f: string, { path }: Argument): Json {
  if (f === 'read') return files[path].text;
  return pathsAt(files, path)
    .sort()
    .map((at) => [at, files[at].length]);
}

const refusalIn = (result: Json | undefined): Json | undefined =>
  isJsonObject(result) ? result.refused : undefined;
const isQuery = ({ f }: ModelOperation): boolean => f === 'read' || f === 'list';

/** Leaves out what the model does not judge, such as the chunks that a write returns. */
function describe(operation: ModelOperation): string {
  const { f, argument, result } = operation;
  const { path, text, moves } = argument as Partial<Argument>;
  const asked = `${f} ${path ?? show(moves)}${text === undefined ? '' : ` ${show(text)}`}`;
  const showsResult = isQuery(operation) || result === undefined || refusalIn(result) !== undefined;
  return showsResult ? `${asked} → ${show(result)}` : asked;
}

export const files = defineModel<Files>({
  name: 'files',
  summary: 'files in folders, which are written once, renamed and removed',
  operations: {
    write: '{ path, text, length } creates a file; returns { refused: "exists" or "conflict" } if it cannot',
    upload: 'like write, but sends the text in pieces',
    rename: '{ moves: [[from, to], …] } moves all or none; may also return { refused: "missing" }',
    remove: '{ path } removes the file, or all files under the folder',
    list: '{ path } returns [[path, length], …] of the file, or of all files under the folder, in order',
    read: '{ path } returns the text, or { refused: "missing" }',
  },
  init: () => ({}),
  step(state, operation) {
    const { f, result } = operation;
    const argument = operation.argument as Argument;
    const reasons = listRefusalReasons(state, f, argument);
    const refusal = refusalIn(result);
    if (refusal !== undefined) return reasons.some((reason) => reason === refusal) ? state : undefined;
    if (reasons.length > 0) return result === undefined ? state : undefined;
    if (!isQuery(operation)) return applyChange(state, f, argument);
    return result === undefined || equal(result, expectedResult(state, f, argument)) ? state : undefined;
  },
  pure: (operation) => isQuery(operation) || refusalIn(operation.result) !== undefined,
  describe,
  describeState: (state) =>
    `{${Object.entries(state)
      .map(([path, { text }]) => `${path}: ${show(text)}`)
      .join(', ')}}`,
});
