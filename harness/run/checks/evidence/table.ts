/**
 * Lays out an application's database statements as a table that shows how requests interleaved. Each request or
 * instance has a column, and each statement has a row, in the order in which the databases received them:
 *
 *     time    buy 7 on app-1     buy 7 on app-2
 *     10 ms   SELECT … → 1
 *     11 ms                      SELECT … → 1
 */
import { fromHere } from '../../../base/shell.ts';
import { STATEMENTS_FILE, wasBroken } from '../../../history/external/statement.ts';
import type { Cell, TableFigure } from '../../../history/figure.ts';
import type { Call } from '../../../history/operation.ts';
import { callWords, nodeOf } from '../../../history/words.ts';
import type { AttributedStatement } from './attribute.ts';

// These limits keep a table readable. The run's directory has all statements.
const ROWS_MAX = 40;
const STATEMENT_LENGTH_MAX = 140;
const OUTCOME_LENGTH_MAX = 70;

/** Builds the table for an application that failed to start. There are no requests, so each instance has a column. */
export function tabulateStart(statements: readonly AttributedStatement[]): TableFigure {
  // Repetitions are dropped first, so that a retry loop does not push out the race before it. Then the middle is cut.
  const distinct = statements.length <= ROWS_MAX ? statements : withoutRepetitions(statements);
  const shown = distinct.toSpliced(ROWS_MAX / 2, Math.max(0, distinct.length - ROWS_MAX));
  const instances = listInstances(shown);
  const omission = describeOmission(shown.length, statements.length);
  return {
    shape: 'table',
    title: `The statements of the start, in the order in which the database got them${omission}`,
    columns: ['time', ...instances],
    rows: shown.map((statement) => toRow(statement, instances.indexOf(statement.from), instances.length)),
  };
}

function withoutRepetitions(statements: readonly AttributedStatement[]): AttributedStatement[] {
  const groups = Map.groupBy(statements, ({ from, text, outcome }) => `${from}\n${text}\n${outcome}`);
  return [...groups.values()].map(([first]) => first);
}

/**
 * Builds a table with a column for each call. Statements that belong to none of the calls get a column per instance.
 *
 * @param importance decides which statements stay if there are too many: the most important, and among equals the last
 */
export function tabulateCalls(
  calls: readonly Call[],
  statements: readonly AttributedStatement[],
  importance: (statement: AttributedStatement) => number = () => 0,
): TableFigure {
  const kept = new Set(statements.toSorted((a, b) => importance(a) - importance(b)).slice(-ROWS_MAX));
  const shown = statements.filter((statement) => kept.has(statement));

  const findCallIndex = ({ operation }: AttributedStatement): number =>
    calls.findIndex(({ invoke }) => invoke.index === operation);
  const belongsToCall = (statement: AttributedStatement): boolean => findCallIndex(statement) >= 0;
  const instancesWithOtherWork = listInstances(shown.filter((statement) => !belongsToCall(statement)));
  const columns = [
    ...calls.map((call) => `${callWords(call)} on ${nodeOf(call) ?? '?'}`),
    ...instancesWithOtherWork.map((instance) => `other work on ${instance}`),
  ];
  const findColumn = (statement: AttributedStatement): number =>
    belongsToCall(statement)
      ? findCallIndex(statement)
      : calls.length + instancesWithOtherWork.indexOf(statement.from);

  const omission = describeOmission(shown.length, statements.length);
  const hasGuess = shown.some((statement) => statement.isGuess && belongsToCall(statement));
  const caveat = hasGuess ? '; a guess by instance, time and values' : '';
  return {
    shape: 'table',
    title: `Their statements, in the order in which the database got them${omission}${caveat}`,
    columns: ['time', ...columns],
    rows: shown.map((statement) => toRow(statement, findColumn(statement), columns.length)),
  };
}

function listInstances(statements: readonly AttributedStatement[]): string[] {
  return [...new Set(statements.map(({ from }) => from))].sort();
}

function describeOmission(shownCount: number, totalCount: number): string {
  return shownCount < totalCount ? ` (${shownCount} of ${totalCount}; see ${STATEMENTS_FILE})` : '';
}

function toRow(statement: AttributedStatement, column: number, columnCount: number): Cell[] {
  const { text, outcome, fault, line, time } = statement;
  const shortText = shortenStatement(text, STATEMENT_LENGTH_MAX);
  const faultNote = fault === '' ? '' : ` (${fault})`;
  const location = line === undefined ? '' : ` at ${fromHere(line.file)}:${line.line}`;
  const content = `${shortText} → ${outcome.slice(0, OUTCOME_LENGTH_MAX)}${faultNote}${location}`;
  const cell = wasBroken(statement) ? { wrong: content } : content;
  return [{ at: time }, ...Array.from({ length: columnCount }, (_, index) => (index === column ? cell : ''))];
}

/** Cuts out the middle of a long statement. The end stays, because the statement's values stand there. */
export function shortenStatement(text: string, lengthMax: number): string {
  const half = lengthMax / 2;
  return text.length > lengthMax ? `${text.slice(0, half)} … ${text.slice(-half)}` : text;
}
