/**
 * The frames of the sections for linearization and charts: controls, legends and text alternatives. The page's script
 * draws the pictures.
 */
import type { RunRecord } from '../../harness/store/reporter.ts';
import { markup, numberCells, scrollingTable, section, type Markup } from './markup.ts';
import { OUTCOMES } from './page/call-table.ts';
import { placeCalls } from './page/calls.ts';
import { byCompletion, tabulate } from './page/stats.ts';
import { listWalks } from './payload.ts';
import { filterNote } from './viewer/viewer.ts';

/** With fewer operations, quantiles and rates say nothing that the timeline does not show. */
const CHARTED_OPERATIONS_MIN = 50;

export function walkSection(record: RunRecord): Markup | undefined {
  if (listWalks(record).length === 0) return undefined;
  return markup`
    <section id="walk" aria-labelledby="walk-title">
      <h2 id="walk-title">Step by step<span id="walk-subject"></span></h2>
      <p class="hint" id="walk-help">Each operation must take effect at one point within its bar. The line is an
        order that the model allows. No red operation can come next. Dashed operations are not in the order. The
        picture has the steps near the current one, and is not to scale.
        <span class="keyboard-help">Press <kbd>←</kbd> or <kbd>→</kbd> for one step, <kbd>PgUp</kbd> or <kbd>PgDn</kbd>
        for ten, <kbd>Home</kbd> for the first step and <kbd>End</kbd> for the impossible one.</span></p>
      <div class="controls">
        <button type="button" id="walk-first">First</button>
        <button type="button" id="walk-back">Back</button>
        <button type="button" id="walk-next">Next</button>
        <button type="button" id="walk-last">Impossible step</button>
        <label>Step <input type="number" id="walk-number" min="1"></label>
      </div>
      <div id="walk-step" class="chosen" role="status" aria-live="polite" aria-atomic="true"></div>
      <div id="walk-picture" tabindex="0" role="application" aria-label="Operations around the current step"
        aria-describedby="walk-step walk-help"></div>
    </section>`;
}

export function chartsSection(record: RunRecord): Markup | undefined {
  if (record.history.length < 2 * CHARTED_OPERATIONS_MIN) return undefined;
  const content = markup`
    ${filterNote('The charts and their table show only the operations that match.')}
    <p id="readout" class="hint">Point at a chart to read its values. Zoom and move it as you do the timeline.</p>
    <div class="chart-head"><h3>Latency</h3>
      <span class="key"><i class="ok"></i>p50</span><span class="key"><i class="p95"></i>p95</span>
      <span class="key"><i class="p99"></i>p99</span><span class="key"><i class="max"></i>slowest</span>
      <span class="key">of successful operations; each dot is one operation, in the colour of its outcome (on the
        upper edge if it took longer)</span></div>
    ${chart('latency-chart', 'Latency')}
    <div class="chart-head"><h3>Operations per second</h3>
      ${OUTCOMES.map((outcome) => markup`<span class="key"><i class="${outcome}"></i>${outcome}</span>`)}</div>
    ${chart('throughput-chart', 'Operations per second')}
    <details id="chart-table"><summary>Show as a table</summary>${chartTable(record)}</details>`;
  return section('charts', 'Latency and throughput', content);
}

function chart(id: string, subject: string): Markup {
  const label = `${subject} over time; the table below has the same data`;
  return markup`<div id="${id}" class="chart" tabindex="0" role="img" aria-label="${label}"></div>`;
}

function chartTable({ history, plan }: RunRecord): Markup {
  const calls = placeCalls(history, plan.concurrency);
  const rows = tabulate(calls, byCompletion(calls)).map(
    ([period, ...numbers]) =>
      markup`<tr><th scope="row" class="number">${period}</th>${numberCells(...numbers)}</tr>`,
  );
  const columns = ['#Time', '#ok/s', '#fail/s', '#info/s', '#p50', '#p95', '#p99', '#slowest'];
  return scrollingTable('Latency and throughput as a table', columns, rows);
}
