/**
 * A search for races has findings in place of the story of a test. This file gives each report the parts that differ.
 */
import { listExcused } from '../harness/history/external/races.ts';
import type { RunRecord } from '../harness/store/reporter.ts';
import { listRaceBlocks } from './races/markdown.ts';
import { renderRacesPage } from './races/report.ts';
import { type ShownFinding, type ShownSearch, listRemarks, readSearch } from './races/search.ts';
import { RACES_SHORTENED_FIRST, listRaceParts } from './races/terminal.ts';
import type { Part } from './terminal/parts.ts';

export interface DescribedFinding extends Pick<ShownFinding, 'name' | 'sentence' | 'fails' | 'place'> {
  /** The lines that follow the sentence and the place in plain text. */
  readonly remarks: readonly string[];
}

export interface RunDescription extends Pick<ShownSearch, 'found' | 'problems' | 'doubts'> {
  readonly findings: readonly DescribedFinding[];
  /** What was tried, for JUnit. */
  readonly properties: Readonly<Record<string, string>>;
  /** The labels of the terminal's parts, in the order in which a full screen shortens them. */
  readonly shortenedFirst: readonly string[];
  listTerminalParts(room: number): Part[];
  listMarkdownBlocks(): string[];
  renderPage(): string;
}

/** Takes a record without secrets. Undefined for a test. */
export function describeRun(record: RunRecord): RunDescription | undefined {
  const search = readSearch(record);
  if (search === undefined) return undefined;
  const { findings, tried, noise, ignored } = search;
  return {
    ...search,
    findings: findings.map((finding) => ({ ...finding, remarks: listRemarks(finding) })),
    properties: {
      tried,
      noise: noise.join(', '),
      ignored: ignored.join(', '),
      excused: listExcused(search).join(', '),
    },
    shortenedFirst: RACES_SHORTENED_FIRST,
    listTerminalParts: (room) => listRaceParts(search, room),
    listMarkdownBlocks: () => listRaceBlocks(search),
    renderPage: () => renderRacesPage(record, search),
  };
}
