/** The verdict of a suite on one screen. It names only what needs attention; the page has all entries. */
import { placeLines } from '../../harness/history/code-place.ts';
import { ENTRY_STATES, type GateFinding, type Gate } from '../../harness/suite/gate.ts';
import {
  type TerminalOptions,
  debugLines,
  headLines,
  labelled,
  noteLines,
  roomIn,
  wrap,
} from '../terminal/layout.ts';
import { NOT_COVERED, limitLines, listUnusualNotes } from '../terminal/limits.ts';
import { formatAssertionName } from '../../harness/explore/coverage/tally.ts';
import { sum } from '../../harness/base/collections.ts';
import { plural, printable } from '../../harness/base/words.ts';
import { compact } from '../compact.ts';
import { describeFollowers, describeNeeds, listCauses } from '../findings/finding.ts';
import { type ListItem, fitList } from '../findings/list-lines.ts';
import { describeLeaderChanges, quoteClaims } from '../words.ts';
import { findingLines, findingTitle } from './gate-words.ts';
import { describeShrunk, targetLabel } from './suite.ts';

const FINDINGS_MAX = 3;
const ITEMS_MAX = 5;
/** Lines for the code of a failure. Several failures get only their places. */
const CODE_LINES = 4;

const NOTE_LINES = { least: 4, most: 10 };
const LIST_LINES = { least: 9, screen: 24 };

const LABELS: Readonly<Record<GateFinding['status'], string>> = {
  failed: 'Failure',
  new: 'New failure',
  old: 'Old failure',
  known: 'Known',
  caught: 'Caught',
};

export function gateSummary(
  gate: Gate,
  options: Pick<TerminalOptions, 'colour' | 'width' | 'brief'> & { readonly page?: string | undefined },
): string {
  const room = roomIn(options);
  const paragraph = (label: string, text: string, linesMax = 4): string[] =>
    labelled(label, wrap(text, room, linesMax));
  const findings = listCauses(gate).filter(({ status }) => status !== 'caught');
  // A failed entry is left out here, because its findings are printed.
  const unsuccessful = gate.entries.filter(
    ({ state }) => ENTRY_STATES[state].valid !== true && state !== 'failed',
  );
  const { brief = false } = options;
  const notes = gate.notes.filter((note) => !brief || !gate.unreached?.includes(note));
  const entryNotes = listEntryNotes(gate, brief);
  const noteLinesMax = findings.length > 0 ? NOTE_LINES.least : NOTE_LINES.most;
  const hasMissedFailover = gate.entries.some(({ leaderChanges }) => leaderChanges === 0);
  const above = [
    ...headLines(gate.valid, wrap(gate.headline, room, 6), options.colour),
    ...listFirst(gate.problems, ITEMS_MAX, 'problem', (problem) => paragraph('Shards', problem)),
  ];
  const below = [
    ...listFirst(unsuccessful, ITEMS_MAX, 'unsuccessful entry', ({ name, state, words, command }) => [
      ...paragraph(ENTRY_STATES[state].word, `${name}: ${words}`),
      ...unwrappedLines([command]),
    ]),
    ...listFirst(notes, ITEMS_MAX, 'note', (note) => paragraph('Note', note, 3)),
    ...labelled('Note', noteLines(entryNotes, room, noteLinesMax)),
    ...(brief ? passLimitLines(gate, room) : paragraph('Not tested', describeUntested(gate), 6)),
    ...paragraph('Runs', gate.effort, 3),
    ...paragraph('Failovers', brief && !hasMissedFailover ? '' : describeFailovers(gate), 3),
    ...paragraph('Seeds', gate.origin, 2),
    ...labelled('Report', options.page && printable(options.page)),
  ];
  const freeLines = LIST_LINES.screen - above.length - below.length;
  return [...above, ...failureLines(findings, freeLines, room), ...below].join('\n');
}

function failureLines(findings: readonly GateFinding[], freeLines: number, room: number): string[] {
  // Only searches with `--keep-going` know the faults of a finding. Their list shows as many findings as fit.
  if (findings.length > 1 && findings.some(({ faults }) => faults !== undefined))
    return fitList(findings.map(toListItem), Math.max(LIST_LINES.least, freeLines), room);
  const codeLines = findings.length > 1 ? 1 : CODE_LINES;
  const { repro, command } = findings.at(0) ?? {};
  return [
    ...listFirst(findings, FINDINGS_MAX, 'failure', (finding) => findingBlock(finding, room, codeLines)),
    ...(repro && command ? debugLines(command) : []),
  ];
}

function toListItem(finding: GateFinding): ListItem {
  const { targetName, variant, failure, status, sentence, runs, faults, note, report } = finding;
  const name = finding.name ?? failure;
  const facts = [
    `${plural(runs, 'run')} of ${targetLabel(targetName, variant)}`,
    ...(finding.shares ?? []).map((share) => share.replace(/\.$/, '')),
    faults === undefined ? '' : describeNeeds(faults),
    `repro: ${describeShrunk(finding) ?? 'not shrunk'}`,
    note,
    // The list shows the followers as symptoms, so this only adds the findings that may be the same bug.
    ...describeFollowers({ ...finding, followers: [] }),
  ];
  const symptoms = finding.followers?.map((follower) => follower.name ?? follower.failure) ?? [];
  return { label: LABELS[status], name, sentence, facts: facts.filter(Boolean), symptoms, path: report };
}

/** Only a pass lists its limits. Other verdicts need the room for their reasons. */
function passLimitLines({ valid, entries, untested = [] }: Gate, room: number): string[] {
  if (valid !== true) return [];
  const unreached = entries.flatMap(({ assertions = [] }) => assertions.filter(({ runs }) => runs === 0));
  const limits = {
    claims: untested,
    assertions: new Set(unreached.map(formatAssertionName)).size,
    unknownRuns: sum(entries.flatMap(({ state, runs }) => (state === 'caught' ? [] : runs.unknown))),
    notes: entries.flatMap(({ notes = [] }) => notes),
  };
  return labelled(NOT_COVERED, limitLines(limits, room));
}

function describeUntested({ entries }: Gate): string {
  return entries
    .filter(({ untested }) => untested.length > 0)
    .map(({ name, untested }) => `${quoteClaims(untested)} in ${name}`)
    .join('; ');
}

/** The sum over all entries must not hide an entry whose leader never changed. */
function describeFailovers({ entries }: Gate): string {
  const counts = entries.flatMap(({ leaderChanges }) => leaderChanges ?? []);
  const unchanged = entries.filter(({ leaderChanges }) => leaderChanges === 0).map(({ name }) => name);
  const total = counts.length === 0 ? undefined : sum(counts);
  const exceptions = total !== 0 && unchanged.length > 0 ? [`none in ${unchanged.join('; ')}`] : [];
  return [...describeLeaderChanges(total), ...exceptions].join(', but ');
}

/** A note that several entries have is listed once. */
function listEntryNotes({ entries }: Gate, brief: boolean): string[] {
  const entryNotes = entries.flatMap(({ name, notes = [] }) =>
    (brief ? listUnusualNotes(notes) : notes).map((note) => ({ name, note })),
  );
  return [...Map.groupBy(entryNotes, ({ note }) => note)].map(([note, [{ name }, ...others]]) => {
    if (others.length + 1 === entries.length) return note;
    return `${note} (${name}${others.length === 0 ? '' : `, and ${others.length} more`})`;
  });
}

function listFirst<T>(
  items: readonly T[],
  most: number,
  noun: string,
  format: (item: T) => string[],
): string[] {
  const more = plural(items.length - most, `more ${noun}`, `more ${noun.replace(/y$/, 'ie')}s`);
  const lines = items.slice(0, most).flatMap(format);
  return items.length > most ? [...lines, ...labelled('', [`… and ${more}`])] : lines;
}

function findingBlock(finding: GateFinding, room: number, codeLines: number): string[] {
  const title = `${findingTitle(finding)} of ${finding.entries.join('; ')}`;
  const lines = [title, ...findingLines(finding)].flatMap((text) => wrap(text, room, 3));
  return [
    ...labelled(LABELS[finding.status], [...lines, ...placeLines(finding.place, room, codeLines)]),
    ...unwrappedLines([finding.report, finding.command]),
  ];
}

/** Prints paths and commands without wrapping, so that they can be pasted. */
function unwrappedLines(texts: readonly (string | undefined)[]): string[] {
  return labelled('', compact(texts).map(printable));
}
