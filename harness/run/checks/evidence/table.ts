/** Statements as a table: a column for each sender, and the rows in the order in which the databases got them. */
import { fromHere } from '../../../base/shell.ts';
import { STATEMENTS_FILE, wasBroken } from '../../../history/external/statement.ts';
import type { Cell, TableFigure } from '../../../history/figure.ts';
import type { Call } from '../../../history/operation.ts';
import { callWords, nodeOf } from '../../../history/words.ts';
import type { AttributedStatement } from './attribute.ts';

const SHOWN = { rows: 40, characters: 140 };

/** A start has no operations, so each instance gets a column. A retry loop must not push out the race before it. */
export function tabulateStart(sent: readonly AttributedStatement[]): TableFigure {
  const repeats = Map.groupBy(sent, ({ from, text, outcome }) => `${from}\n${text}\n${outcome}`);
  const firsts = sent.length <= SHOWN.rows ? sent : [...repeats.values()].map(([first]) => first);
  const shown = firsts.toSpliced(SHOWN.rows / 2, Math.max(0, firsts.length - SHOWN.rows));
  const instances = [...new Set(shown.map(({ from }) => from))].sort();
  return {
    shape: 'table',
    title: `The statements of the start, in the order in which the database got them${describePart(shown, sent)}`,
    columns: ['time', ...instances],
    rows: shown.map((one) => toRow(one, instances.indexOf(one.from), instances.length)),
  };
}

/** @param weigh if there are too many, the heaviest stay, and among equals the last */
export function tabulateCalls(
  calls: readonly Call[],
  sent: readonly AttributedStatement[],
  weigh: (statement: AttributedStatement) => number = () => 0,
): TableFigure {
  const kept = new Set(sent.toSorted((a, b) => weigh(a) - weigh(b)).slice(-SHOWN.rows));
  const shown = sent.filter((one) => kept.has(one));
  const findCall = (one: AttributedStatement): number =>
    calls.findIndex(({ invoke }) => invoke.index === one.operation);
  const senders = [...new Set(shown.filter((one) => findCall(one) < 0).map(({ from }) => from))].sort();
  const columns = [
    ...calls.map((call) => `${callWords(call)} on ${nodeOf(call) ?? '?'}`),
    ...senders.map((node) => `other work on ${node}`),
  ];
  const isGuess = shown.some((one) => one.isGuess && findCall(one) >= 0);
  const doubt = isGuess ? '; a guess by instance, time and values' : '';
  return {
    shape: 'table',
    title: `Their statements, in the order in which the database got them${describePart(shown, sent)}${doubt}`,
    columns: ['time', ...columns],
    rows: shown.map((one) =>
      toRow(one, findCall(one) < 0 ? calls.length + senders.indexOf(one.from) : findCall(one), columns.length),
    ),
  };
}

function describePart(shown: readonly unknown[], all: readonly unknown[]): string {
  return shown.length < all.length ? ` (${shown.length} of ${all.length}; see ${STATEMENTS_FILE})` : '';
}

function toRow(statement: AttributedStatement, column: number, columns: number): Cell[] {
  const { text, outcome, fault, line, time } = statement;
  // The values of a statement stand at its end, and matter more than the middle.
  const half = SHOWN.characters / 2;
  const short = text.length > SHOWN.characters ? `${text.slice(0, half)} … ${text.slice(-half)}` : text;
  const place = line === undefined ? '' : ` at ${fromHere(line.file)}:${line.line}`;
  const words = `${short} → ${outcome.slice(0, half)}${fault === '' ? '' : ` (${fault})`}${place}`;
  const cell = wasBroken(statement) ? { wrong: words } : words;
  return [{ at: time }, ...Array.from({ length: columns }, (_, at) => (at === column ? cell : ''))];
}
