/** The card of one finding: what the data should have been, and the order of statements that led elsewhere. */
import type { JsonObject } from '../../harness/base/json.ts';
import { plural } from '../../harness/base/words.ts';
import { placeWords } from '../../harness/history/code-place.ts';
import type { RaceStatement, RowDifference } from '../../harness/history/external/races.ts';
import { codeFrame } from '../html/code-frame.ts';
import { markup, scrolling, type Child, type Markup } from '../html/markup.ts';
import { badge, verdictClass } from '../html/sections.ts';
import { cut } from '../words.ts';
import {
  IF_BOOKKEEPING,
  type NamedRace,
  type ShownFinding,
  describePair,
  describeTest,
  formatIgnore,
} from './search.ts';

const ROWS_MAX = 10;
/** The longest text in a cell, for a column that differs and for any other. Messages get the longer limit too. */
const VALUE_MAX = { differing: 2000, other: 60 };
/** Unrelated statements are folded away only in a list, and in a group of neighbours, that is longer than this. */
const UNFOLDED_MAX = { list: 16, group: 2 };
const EVENT_LABELS = {
  held: 'Held before this statement, while the others ran',
  'held inside': 'Wrote before the other request ran, and committed afterwards',
  waited: 'Waited for a lock',
  broken: 'Its connection was broken before this statement arrived',
  'reply lost': 'This statement arrived, and its reply was lost',
  killed: 'Its process was killed before this statement arrived, and started again',
  'left open': 'Began a transaction that was neither committed nor rolled back',
};
const STALE_LABELS = {
  read: 'Acted on this reply, which the other request made outdated',
  write: 'Wrote the result of its subquery, which the other request made outdated',
};

interface FaultWording {
  /** The heading of the rows that the fault has left. */
  readonly heading: string;
  /** Completes "the statement that …". */
  readonly statementRole: string;
}
const FAULTS: Partial<Record<string, FaultWording>> = {
  broken: { heading: 'Connection broken', statementRole: 'was broken off' },
  'reply lost': { heading: 'Reply lost', statementRole: 'lost its reply' },
  killed: { heading: 'Process killed', statementRole: 'the kill cut off' },
};
const RACE_HEADINGS = { found: 'At once', expected: 'One after the other' };
const OUTCOMES = { ok: 'succeeded', refused: 'was refused', failed: 'failed' };

export function findingCard(finding: ShownFinding): Markup {
  const { number, sentence, name, requests, pairs, remedy, fails, place, followers } = finding;
  const otherPairs = pairs.filter(
    (pair) => describePair(pair.toSorted()) !== describePair(requests.toSorted()),
  );
  const ignoreLine = formatIgnore(finding);
  return markup`
    <article class="problem ${verdictClass(fails ? false : 'unknown')}" id="finding-${number}">
      <h3>${number}. ${withCode(sentence)}</h3>
      <p>${findingBadge(finding)} <code>${name}</code></p>
      ${describeTest(finding).map((line) => markup`<p>${line}</p>`)}
      ${otherPairs.length === 0 ? '' : markup`<p>Also shown by: ${otherPairs.map(describePair).join('; ')}.</p>`}
      ${dataFigures(finding)}
      ${followers.length === 0 ? '' : followerList(finding)}
      ${statementsFigure(finding)}
      ${codeFrame(place, Infinity, `sent the statement that ${describeRole(finding)}`)}
      <p class="remedy"><strong>Usual remedy:</strong> ${withCode(remedy)}</p>
      ${ignoreLine && markup`<p class="hint">${IF_BOOKKEEPING} <code>${ignoreLine}</code></p>`}
    </article>`;
}

/** Says what happened to the statement whose line of code the card shows. */
function describeRole(finding: ShownFinding): string {
  const placed = finding.statements.filter(({ place }) => place !== undefined);
  if (placed.some(({ event }) => event === 'left open')) return 'began the open transaction';
  if (placed.some(({ isStale }) => isStale)) return 'read outdated data';
  return findFault(finding)?.statementRole ?? 'was held';
}

function followerList({ followers, outcomes }: ShownFinding): Markup {
  // A follower may come from another trial than the one whose statements are shown.
  const otherExceptions = (race: NamedRace): Child =>
    race.outcomes.map(({ exception }) =>
      outcomes.some((outcome) => outcome.exception === exception) ? '' : exceptionLine(exception),
    );
  const items = followers.map(
    (race) => markup`<li><p>${findingBadge(race)} <code>${race.name}</code></p>
      <p>${withCode(race.sentence)}${otherExceptions(race)}</p>${dataFigures(race)}</li>`,
  );
  return markup`<h4>With the same cause <span class="hint">A known failure excuses only its own name.</span></h4>
    <ul class="followers">${items}</ul>`;
}

function exceptionLine(exception: string | undefined): Child {
  return exception && markup`<code class="exception">${cut(exception, VALUE_MAX.differing)}</code>`;
}

function findFault({ statements }: NamedRace): FaultWording | undefined {
  return statements.map(({ event = '' }) => FAULTS[event]).find(Boolean);
}

function dataFigures(race: NamedRace): Child {
  const fault = findFault(race);
  const headings =
    fault === undefined ? RACE_HEADINGS : { found: fault.heading, expected: 'Without a fault' };
  return race.rows.map((difference) => rowsTable(difference, headings));
}

export function findingBadge({ fails }: NamedRace): Markup {
  return fails ? badge(false, true) : badge('unknown', true, 'WARNING');
}

/** Sentences have the names of tables and columns between backticks. */
export function withCode(sentence: string): Child {
  return sentence
    .split(/`([^`]+)`/)
    .map((part, index) => (index % 2 === 0 ? part : markup`<code>${part}</code>`));
}

function rowsTable(
  { service, table, found, expected, columns }: RowDifference,
  headings: typeof RACE_HEADINGS,
): Markup {
  const allColumns = [...found, ...expected].flatMap((row) => Object.keys(row));
  // The columns that differ come right after the first, so that a wide row shows them without scrolling.
  const names = [...new Set([...allColumns.slice(0, 1), ...columns, ...allColumns])];
  const cell = (row: JsonObject, name: string): Markup => {
    const text = Object.hasOwn(row, name) ? JSON.stringify(row[name]) : '';
    return columns.includes(name)
      ? markup`<td><mark>${cut(text, VALUE_MAX.differing)}</mark></td>`
      : markup`<td>${cut(text, VALUE_MAX.other)}</td>`;
  };
  const body = (heading: string, rows: readonly JsonObject[]): Markup => {
    const lines: Child[] = rows.slice(0, ROWS_MAX).map((row) => names.map((name) => cell(row, name)));
    const addNote = (text: string): number => lines.push(markup`<td colspan="${names.length}">${text}</td>`);
    if (rows.length === 0) addNote('no such row');
    if (rows.length > ROWS_MAX) addNote(`and ${plural(rows.length - ROWS_MAX, 'more row')}`);
    const head = markup`<th scope="rowgroup" rowspan="${lines.length}">${heading}</th>`;
    return markup`<tbody>${lines.map((line, index) => markup`<tr>${index === 0 ? head : ''}${line}</tr>`)}</tbody>`;
  };
  // The rows that an invariant has returned belong to no service, and are not compared with others.
  const isInvariant = service === '';
  const bodies = isInvariant
    ? [body('Found', found)]
    : [body(headings.found, found), body(headings.expected, expected)];
  const heads = names.map(
    (name) => markup`<th>${columns.includes(name) ? markup`<mark>≠ ${name}</mark>` : name}</th>`,
  );
  const content = markup`<table class="rows"><thead><tr><td></td>${heads}</tr></thead>${bodies}</table>`;
  const caption = isInvariant
    ? markup`Rows that violate "${table}"`
    : markup`Rows of <code>${table}</code> that differ <span class="hint">in ${service}</span>`;
  return markup`<figure><figcaption>${caption}</figcaption>${scrolling(`Rows of ${table}`, content)}</figure>`;
}

function statementsFigure(finding: ShownFinding): Markup {
  const { requests, outcomes, statements } = finding;
  const heads = requests.map((request, by) => {
    const { type, message, exception } = outcomes[by];
    const instance = statements.find(
      (statement) => statement.by === by && statement.isJob !== true,
    )?.instance;
    return markup`<p><strong>${label(by)}: ${request}</strong>${instance && ` on ${instance}`}
      ${OUTCOMES[type]}${message && `: ${cut(message, VALUE_MAX.differing)}`}
      ${exceptionLine(exception)}</p>`;
  });
  const items = groupNeighbours(finding).map(({ isRelated, members }) => {
    const shown = members.map(statementItem);
    const isShort = members.length <= UNFOLDED_MAX.group || statements.length <= UNFOLDED_MAX.list;
    if (isRelated || isShort) return shown;
    const [first] = members;
    const summary = `${label(first.by)}: ${plural(members.length, 'other statement')}`;
    return markup`<li class="${sideClass(first)} fold"><details>
      <summary>${summary}</summary><ol>${shown}</ol></details></li>`;
  });
  return markup`<figure class="statements ${requests.length === 1 ? '' : 'two'}">
    <figcaption>Statements <span class="hint">in the order in which they arrived</span></figcaption>
    <div class="sides">${heads}</div><ol>${items}</ol></figure>`;
}

/** Consecutive statements of one request, of which all or none help to explain the finding. */
interface StatementGroup {
  readonly isRelated: boolean;
  readonly members: RaceStatement[];
}

function groupNeighbours({ statements, rows }: ShownFinding): StatementGroup[] {
  const splitWords = (text: string): string[] => text.toLowerCase().match(/[\p{L}\d_]+/gu) ?? [];
  // A statement need not name the schema.
  const tables = rows.map(({ table }) => splitWords(table.slice(table.indexOf('.') + 1)));
  const groups: StatementGroup[] = [];
  for (const statement of statements) {
    const { text, kind, event, isStale, outcome, by } = statement;
    const words = new Set(splitWords(text));
    const namesTable = tables.some((table) => table.every((word) => words.has(word)));
    const isWrite = kind !== 'read' && kind !== 'other';
    const isMarked = event !== undefined || isStale !== undefined;
    const isRelated = namesTable || isMarked || outcome.startsWith('error') || isWrite;
    const last = groups.at(-1);
    if (last?.isRelated === isRelated && last.members[0].by === by) last.members.push(statement);
    else groups.push({ isRelated, members: [statement] });
  }
  return groups;
}

function statementItem(statement: RaceStatement): Markup {
  const { by, isJob, isStale, instance, service, text, kind, outcome, event, place } = statement;
  const details = [`${service} → ${outcome || 'no reply'}`];
  if (place !== undefined) details.push(placeWords(place));
  return markup`<li class="${sideClass(statement)}">${event && markup`<mark>${EVENT_LABELS[event]}</mark>`}
    ${isStale === true ? markup`<mark>${STALE_LABELS[kind === 'write' ? kind : 'read']}</mark>` : ''}
    <b>${label(by)}${isJob === true ? `'s job on ${instance}` : ''}</b>
    <code>${text}</code> <small>${details.join(' · ')}</small></li>`;
}

/** `by` is a position in the finding's requests. Letters tell two requests apart even if they have the same name. */
function label(by: number | undefined): string {
  return by === undefined ? 'Background' : 'AB'[by];
}

function sideClass({ by }: RaceStatement): string {
  return `by-${label(by).toLowerCase()}`;
}
