/** The few operations that prove a violation, as a table for the terminal. */
import { isHttpWrite } from '../harness/history/external/statement.ts';
import type { Figure } from '../harness/history/figure.ts';
import type { Call } from '../harness/history/operation.ts';
import { plural, printable } from '../harness/base/words.ts';
import { type Scene, labelCall, labelKeys, labelNode } from './scene.ts';
import { wrap } from './terminal/layout.ts';
import { cut, seconds } from './words.ts';

const HEADINGS = [' ', 'start', 'end', 'node', 'key', 'operation'];
const REMARK_LINES = 2;
const NAME_WIDTH_MAX = 16;

/** Empty if there is nothing to show. `linesMax` is at least 4: a heading, two rows and a count of the rest. */
export function formatProofTable(scene: Scene, room: number, linesMax: number): string[] {
  const retry =
    scene.figures.map((figure) => formatRetry(figure, room)).find(({ length }) => length > 0) ?? [];
  // The remark gets only lines that leave room for two operations.
  const spare = Math.min(REMARK_LINES, linesMax - retry.length - (scene.calls.length > 0 ? 3 : 0));
  const remark = scene.remark === undefined || spare < 1 ? [] : wrap(printable(scene.remark), room, spare);
  const lines = [...formatCalls(scene, linesMax - retry.length - remark.length), ...retry, ...remark];
  return lines.map((line) => cut(line.trimEnd(), room));
}

/** The lines of an HTTP write that a fault has broken, and of its retry. Both are inside one operation. */
function formatRetry(figure: Figure, room: number): string[] {
  if (figure.shape !== 'table') return [];
  const writes = figure.rows.flatMap(([first, ...cells]) => {
    const cell = cells.find((content) => content !== '');
    const isBroken = typeof cell === 'object' && 'wrong' in cell;
    const text = isBroken ? cell.wrong : cell;
    const isTimed = typeof first === 'object' && 'at' in first && typeof first.at === 'number';
    if (!isTimed || typeof text !== 'string' || !isHttpWrite({ text })) return [];
    // The cell reads `request → outcome at file:line`. The terminal has no room for the file and line.
    const [request] = text.split(' → ');
    const outcome = printable(text.slice(request.length).replace(/ at \S+:\d+$/, ''));
    const line = cut(`${seconds(first.at)}  ${printable(request)}`, room - outcome.length) + outcome;
    return [{ request, isBroken, line }];
  });
  for (const [index, { request, isBroken, line }] of writes.entries()) {
    const copy = writes.slice(index + 1).find((later) => later.request === request);
    if (isBroken && copy !== undefined) return [line, copy.line];
  }
  return [];
}

function formatCalls(scene: Scene, linesMax: number): string[] {
  const { calls, culprit } = scene;
  const hasRoom = calls.length < linesMax || linesMax > 2;
  if (calls.length === 0 || !hasRoom) return [];
  // The impossible operation and the last ones matter most, because they contradict the earlier ones.
  const ranked = calls.toSorted((a, b) => Number(a === culprit) - Number(b === culprit));
  // If rows are left out, the heading and the count of the rest take two lines.
  const kept = calls.length < linesMax ? calls : ranked.slice(-(linesMax - 2));
  const rows = calls.filter((call) => kept.includes(call)).map((call) => listCells(call, scene));
  const columns = HEADINGS.flatMap((heading, index) => {
    const width = Math.max(...rows.map((row) => row[index].length));
    return width === 0 ? [] : [{ index, width: Math.max(width, heading.length) }];
  });
  const lines = [HEADINGS, ...rows].map((row) =>
    columns.map(({ index, width }) => row[index].padEnd(width)).join('  '),
  );
  if (kept.length < calls.length)
    lines.push(`… and ${plural(calls.length - kept.length, 'more operation')} in the report`);
  return lines;
}

function listCells(call: Call, scene: Scene): string[] {
  const { culprit, labels } = scene;
  const { invoke, completion } = call;
  return [
    call === culprit ? '✗' : '',
    seconds(invoke.time),
    completion === undefined ? 'never' : seconds(completion.time),
    cut(labelNode(call, scene), NAME_WIDTH_MAX),
    cut(labelKeys(call), NAME_WIDTH_MAX),
    labelCall(call, labels),
  ].map((cell) => printable(cell));
}
