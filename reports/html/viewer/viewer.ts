/**
 * The frame of the viewer: the run's steps beside its pictures, and below them the selected moment with the nodes' logs
 * and the code. It fits on one screen, so filters and help are folded. The script in page/viewer/ fills it.
 */
import { plural } from '../../../harness/base/words.ts';
import type { RunRecord } from '../../../harness/store/reporter.ts';
import { buildGroupStory, buildStory, groupProblems } from '../../story.ts';
import { canvas, markup, tableHead, trusted, type Child, type Markup } from '../markup.ts';
import { OUTCOMES, type Outcome } from '../page/call-table.ts';
import { OUTCOME_WORDS } from '../page/calls.ts';
import type { TracePart } from '../trace-part.ts';
import { drawEvent, listEvents } from './events.ts';
import { linkToProblem, showButton } from './links.ts';
import { traceSection } from './trace-section.ts';

interface LogCounts {
  readonly shown: number;
  readonly omitted: number;
}

export function viewerSection(record: RunRecord, logs: LogCounts, trace: TracePart | undefined): Markup {
  const events = listEvents(record, buildStory(record));
  return markup`
    <noscript><p class="alert">The timeline, the logs and the charts need JavaScript. The rest of this page does
      not.</p></noscript>
    <p class="alert" id="script-problem" hidden>This browser could not draw the timeline. Use one from 2026 or
      later.</p>
    <section id="viewer" aria-label="The run, step by step">
      <div id="pictures">${timelineSection(record)}${trace && traceSection(trace)}</div>
      <section id="steps" aria-labelledby="steps-title">
        <div class="bar-line"><h2 id="steps-title">Steps</h2>
          <span class="hint keyboard-help"><kbd>↑</kbd> <kbd>↓</kbd> select</span>${failureButton(record)}</div>
        <div id="step-list" role="listbox" tabindex="0" aria-label="Operations and faults in order"></div>
      </section>
      <div id="moment">
        <section id="moment-facts" tabindex="0" aria-label="This moment">
          <div id="details" role="status" aria-live="polite"></div><div id="moment-more"></div>
        </section>
        ${logsSection(logs)}
        <section id="code" tabindex="0" aria-labelledby="code-title" hidden>
          <h2 id="code-title">Code</h2>${events.map(drawEvent)}
        </section>
      </div>
    </section>`;
}

/** The page opens with what this button selects: the first problem that counts for the verdict and has a time. */
function failureButton(record: RunRecord): Child {
  for (const group of groupProblems(record.results).filter(({ decides }) => decides)) {
    const { scene, problem } = buildGroupStory(group, record);
    const link = linkToProblem(scene, problem.title);
    if (link !== undefined) return showButton(markup` id="show-failure"${link}`, 'Go to the failure', '');
  }
  return undefined;
}

function timelineSection({ results }: RunRecord): Markup {
  const checkbox = (
    outcome: Outcome,
  ): Markup => markup`<label title="${OUTCOME_WORDS[outcome]}"><input type="checkbox" id="outcome-${outcome}"
      value="${outcome}" checked><span class="swatch ${outcome}"></span>${outcome}</label>`;
  const outcomes = OUTCOMES.map(checkbox);
  const key = (swatch: string, words: string): Markup =>
    markup`<span class="key"><span class="swatch ${swatch}"></span>${words}</span>`;
  return markup`<section id="timeline" aria-labelledby="timeline-title">
    <div class="bar-line"><h2 id="timeline-title">Timeline</h2>
      <fieldset class="legend"><legend class="visually-hidden">Outcomes to show</legend>${outcomes}
        ${results.valid === false ? key('culprit', '✗ culprit') : ''}
        ${results.faults.length > 0 ? key('fault', 'fault') : ''}</fieldset>
      <button type="button" id="zoom-in">Zoom in</button>
      <button type="button" id="zoom-out">Zoom out</button>
      <button type="button" id="zoom-all">Whole run</button>
      <details class="options" id="timeline-options"><summary>Filters and keys</summary>
        <div class="controls">
          <label>Process <select id="filter-lane"><option value="">all</option></select></label>
          <label>Node <select id="filter-node"><option value="">all</option></select></label>
          <label>Key <input id="filter-key" list="filter-keys" placeholder="all" size="8"></label>
          <datalist id="filter-keys"></datalist>
          <label>Function <select id="filter-f"><option value="">all</option></select></label>
        </div>
        <p class="hint" id="timeline-help">Each row has a process and its successors, and each box is an operation from
          its start to its end. The operations of a problem have an outline, and a number marks each problem's period.
          Click an operation or a fault to see that moment. Drag on the strip at the top to show another period.
          <span class="keyboard-help">Press <kbd>n</kbd> or <kbd>p</kbd> for the row's next or previous operation,
          <kbd>↑</kbd> or <kbd>↓</kbd> for another row, and <kbd>Esc</kbd> to clear the selection. To move, drag or
          press <kbd>←</kbd> or <kbd>→</kbd>. To zoom, press <kbd>+</kbd> or <kbd>−</kbd>, or turn the wheel (after a
          click, or with Ctrl). <kbd>0</kbd> shows the whole run.</span></p>
      </details>
    </div>
    ${filterNote('Logs and messages follow only the node. All else, such as the verdict, is not filtered.')}
    <canvas id="overview-canvas" role="img" aria-label="The whole run, its faults, and the visible period"></canvas>
    <div class="canvas-frame">
      ${canvas('timeline-canvas', 'Timeline of operations by process', 'timeline-help')}
      <div id="tip" class="tip" hidden></div>
    </div></section>`;
}

/** Marks a tab as one that obeys the filters. The script shows the note while a filter is on. */
export function filterNote(reach: string): Markup {
  return markup`<div class="filter-note" role="status" data-reach="${reach}"></div>`;
}

function logsSection({ shown, omitted }: LogCounts): Markup {
  const omittedNote =
    omitted === 0
      ? ''
      : ` Not shown: ${plural(omitted, 'line')} (debug output, then the oldest). See nodes/*/node.log for all.`;
  const levels = ['debug', 'info', 'warn', 'error'].map((level) => {
    const selected = level === 'info' ? trusted(' selected') : '';
    return markup`<option value="${level}"${selected}>${level}${level === 'error' ? '' : ' and above'}</option>`;
  });
  return markup`<section id="logs" aria-labelledby="logs-title"${shown === 0 ? ' hidden' : ''}>
    <div class="bar-line"><h2 id="logs-title">Logs</h2>
      <select id="log-node" aria-label="Node"><option value="">all nodes</option></select>
      <select id="log-level" aria-label="Level">${levels}</select>
      <input type="search" id="log-text" aria-label="Text in the event or a field" placeholder="Search">
    </div>
    <div id="log-frame" tabindex="0" role="region" aria-label="Log lines">
      <button type="button" class="link" id="log-earlier">Earlier lines</button>
      <table>${tableHead('#Seconds', 'Node', 'Level', 'Event', 'Fields')}<tbody id="log-lines"></tbody></table>
      <button type="button" class="link" id="log-later">Later lines</button>
      <p class="hint"><span id="log-count" role="status"></span>. Each node uses its own clock.${omittedNote}</p>
    </div></section>`;
}
