/** The few operations that prove a violation, as a table for the terminal. */
import type { Call } from '../harness/history/operation.ts';
import { callWords, nodeOf, showKey } from '../harness/history/words.ts';
import { plural, printable } from '../harness/base/words.ts';
import type { Scene } from './scene.ts';
import { cut, seconds } from './words.ts';

const HEADINGS = [' ', 'start', 'end', 'node', 'key', 'operation'];
const NAME_WIDTH_MAX = 16;

/** Empty if the problem names no operations. `linesMax` is at least 4: a heading, two rows and a count of the rest. */
export function formatProofTable({ calls, culprit }: Scene, room: number, linesMax: number): string[] {
  if (calls.length === 0) return [];
  // The impossible operation and the last ones matter most, because they contradict the earlier ones.
  const ranked = calls.toSorted((a, b) => Number(a === culprit) - Number(b === culprit));
  const kept = calls.length < linesMax ? calls : ranked.slice(2 - linesMax);
  const rows = calls.filter((call) => kept.includes(call)).map((call) => listCells(call, call === culprit));
  const columns = HEADINGS.flatMap((heading, index) => {
    const width = Math.max(...rows.map((row) => row[index].length));
    return width === 0 ? [] : [{ index, width: Math.max(width, heading.length) }];
  });
  const lines = [HEADINGS, ...rows].map((row) =>
    columns.map(({ index, width }) => row[index].padEnd(width)).join('  '),
  );
  if (kept.length < calls.length)
    lines.push(`… and ${plural(calls.length - kept.length, 'more operation')} in the report`);
  return lines.map((line) => cut(line.trimEnd(), room));
}

function listCells(call: Call, isCulprit: boolean): string[] {
  const { invoke, completion } = call;
  return [
    isCulprit ? '✗' : '',
    seconds(invoke.time),
    completion === undefined ? 'never' : seconds(completion.time),
    cut(nodeOf(call) ?? '', NAME_WIDTH_MAX),
    invoke.key === undefined ? '' : cut(showKey(invoke.key), NAME_WIDTH_MAX),
    callWords(call),
  ].map((cell) => printable(cell));
}
