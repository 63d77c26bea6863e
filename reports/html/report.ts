/**
 * report.html: a single file that works offline. Words and tables are static HTML. An embedded script (page/) draws the
 * pictures from a compressed payload.
 */
import type { Reporter, RunRecord } from '../../harness/store/reporter.ts';
import { readDecisions } from '../decisions.ts';
import { describeRun } from '../run-kinds.ts';
import { verdictWords } from '../words.ts';
import { decisionsSection } from './decisions-section.ts';
import { PAGES, firstScreen } from './first-screen.ts';
import { type PageParts, framedPage } from './frame.ts';
import { chartsSection, walkSection } from './live-sections.ts';
import { LIVE_STYLE } from './styles/live-style.ts';
import { markup, trusted, type Child, type Markup } from './markup.ts';
import { nodesSection } from './nodes-section.ts';
import type { LogLine } from './page/columns.ts';
import { PAYLOAD_ID } from './page/data.ts';
import { encodePayload, logLines } from './payload.ts';
import { problemsSection } from './problems.ts';
import { bundledScript } from './script.ts';
import {
  checksSection,
  claimsSection,
  faultsSection,
  guideSection,
  planSection,
  testedSection,
} from './sections.ts';
import { smallRunSection } from './small-run.ts';
import { STORY_STYLE } from './styles/story-style.ts';
import { VIEWER_STYLE } from './styles/viewer-style.ts';
import { viewerSection } from './viewer/viewer.ts';
import { type TracePart, tracePart } from './trace-part.ts';
import { toShownRecord } from '../shown-record.ts';
import { type ReportedRun, buildOriginalModel, selectOriginalRun, selectReportedRun } from '../shrunk-run.ts';

/** A section that the caller adds to the page. It gets a tab after that of the problems. */
export interface ExtraSection {
  readonly id: string;
  readonly title: string;
  /** Lines of CSS, each with its newline. */
  readonly rules: string;
  /** Undefined if the run has nothing for this section. */
  render(record: RunRecord): Markup | undefined;
}

export function htmlWith(extras: readonly ExtraSection[]): Reporter {
  const original: Reporter = {
    name: 'original',
    file: PAGES.original,
    wanted: (record) => selectReportedRun(record).original !== undefined,
    render: (record) => renderPage(selectOriginalRun(toShownRecord(record)), extras),
  };
  return {
    name: 'html',
    file: PAGES.main,
    companions: [original],
    render: (record) => renderPage(selectReportedRun(toShownRecord(record)), extras),
  };
}

/** The page without extra sections. harness/stock/html-report.ts has the page that commands write. */
export const html = htmlWith([]);

/** A tab without content is left out. `id` is that of its first section. */
type Tab = readonly [id: string, title: string, content: Child];

function renderPage(record: ReportedRun, extras: readonly ExtraSection[]): string {
  const description = describeRun(record);
  if (description !== undefined) return description.renderPage();
  const { plan, results } = record;
  const { lines, omitted } = logLines(record);
  const trace = tracePart(record);
  const decisions = readDecisions(record.logs);
  const tabs: Tab[] = [
    ['viewer', 'Timeline', viewerSection(record, { shown: lines.length, omitted }, trace)],
    ['problems', results.valid === true ? 'Findings' : 'What failed', problemsSection(record)],
    ['small-run', 'The deciding event', smallRunSection(record)],
    ['walk', 'Linearization', walkSection(record)],
    ...extras.map((extra): Tab => [extra.id, extra.title, extra.render(record)]),
    ['faults', 'Faults', faultsSection(record)],
    ['charts', 'Latency', chartsSection(record)],
    ['decisions', 'Decisions', decisions && decisionsSection(decisions, record)],
    ['checks', 'Checks and claims', [checksSection(record), claimsSection(record), nodesSection(record)]],
    ['tested', 'What was tested', [testedSection(record), planSection(record)]],
    ['guide', 'Help', guideSection()],
  ];
  return assemblePage(record, {
    title: describeTitle(record),
    about: `run ${plan.runId}`,
    banner: firstScreen(record),
    tabs,
    extraRules: extras.map(({ rules }) => rules).join(''),
    footer: `Made by splitbrain ${plan.versions.splitbrain} from the files in the run's directory. Works offline.`,
    lines,
    trace,
  });
}

function describeTitle(record: ReportedRun): string {
  const { targetName, workload } = (record.original ?? record).plan;
  const { valid, seed } = buildOriginalModel(record);
  const which = record.original === undefined ? '' : ' (shrunk run)';
  return `${verdictWords(valid).word}: ${targetName}, ${workload}, seed ${seed}${which}`;
}

interface PageContent extends Pick<PageParts, 'title' | 'about' | 'banner' | 'extraRules' | 'footer'> {
  readonly tabs: readonly Tab[];
  readonly lines?: readonly LogLine[];
  readonly trace?: TracePart | undefined;
}

export function assemblePage(
  record: RunRecord,
  { tabs: allTabs, lines = [], trace, ...parts }: PageContent,
): string {
  const tabs = allTabs.filter(([, , content]) => content !== undefined);
  const links = tabs.map(([id, title]) => markup`<li><a href="#${id}">${title}</a></li>`);
  const main = tabs.map(
    ([, title, content]) =>
      markup`<div class="tab" tabindex="0" role="group" aria-label="${title}">${content}</div>`,
  );
  const payload = trusted(encodePayload(record, lines, trace));
  return framedPage({
    ...parts,
    controls: markup`<button type="button" id="theme">Dark colours</button>`,
    navigation: markup`<nav id="tabs" aria-label="Parts of this report"><ul>${links}</ul></nav>`,
    main,
    style: STORY_STYLE + LIVE_STYLE + VIEWER_STYLE,
    script: {
      code: bundledScript(import.meta.url, './page/main'),
      data: markup`<script type="application/octet-stream" id="${PAYLOAD_ID}">${payload}</script>`,
    },
  });
}
