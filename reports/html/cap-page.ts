/**
 * The page of `splitbrain cap`. It begins with partitions, which show the trade-off between consistency and
 * availability best. It needs no script.
 */
import { formatDuration } from '../../harness/base/time.ts';
import {
  NO_VALUE,
  SIGNS,
  familyWords,
  describeEffort,
  listProblemCells,
  percent,
  describeClaims,
  formatRecovery,
  type CapCell,
  type CapReport,
  type CapTarget,
  type Kept,
} from '../cap.ts';
import { verdictWords } from '../words.ts';
import { markup, numberCells, scrolling, tableHead, scrollingTable, type Markup } from './markup.ts';
import { framedPage } from './frame.ts';
import { verdictClass } from './sections.ts';

const STYLE = `
.kept { color: var(--good); } .broken { color: var(--bad); } .unknown, .not-tested { color: var(--doubt); }
.not-claimed { color: var(--muted); } .sign { font-weight: 700; }
.compare th:first-child, .own th { font-weight: 600; white-space: nowrap; }
.compare th:first-child { position: sticky; left: 0; background: var(--panel); }
.compare td { text-align: center; white-space: nowrap; font-variant-numeric: tabular-nums; padding-right: 10px; }
.compare thead th:not(:first-child) { text-align: center; }
.compare td small { color: var(--muted); }
.share { display: block; margin-left: auto; } .share .whole { fill: var(--line); } .share .part { fill: var(--ok); }
dl.guide dt { font-weight: 600; } dl.guide dd { margin: 0 0 8px; max-width: 88ch; }
.own td.number, .own th.number { padding-right: 12px; } .own + details { margin-top: 8px; }
`;

const MEANINGS = {
  true: 'Every claim that was tested holds.',
  false: 'A target violated a claim.',
  unknown: 'Some claims are unknown or were not tested, which is not a pass.',
};

/** Returns the HTML report of `splitbrain cap`. */
export function capPage(report: CapReport): string {
  const { targets, started, version } = report;
  return framedPage({
    title: `Consistency versus availability: ${targets.map(({ name }) => name).join(', ')}`,
    about: started,
    banner: banner(report),
    main: [
      problemsSection(report),
      partitionSection(report),
      comparison(report),
      guide(report),
      targets.map((target) => targetSection(target, report)),
      markup`<section id="again"><h2>Run it again</h2><pre>${report.command}</pre></section>`,
    ],
    footer: `Made by splitbrain ${version}. Works offline.`,
    style: STYLE,
  });
}

function banner(report: CapReport): Markup {
  const { valid } = report;
  const { word, exitCode } = verdictWords(valid);
  const meaning = MEANINGS[`${valid}`];
  return markup`
    <div class="verdict ${verdictClass(valid)}" role="status">
      <span class="word">${word}</span>
      <h1>Consistency versus availability</h1>
      <p>${meaning} Exit code ${exitCode}. ${describeEffort(report)}.</p>
    </div>`;
}

function problemsSection(report: CapReport): Markup | undefined {
  const problems = listProblemCells(report);
  if (problems.length === 0) return undefined;
  const items = problems.map(
    ({ label, target, cell }) => markup`
      <div class="problem ${cell.verdict === 'broken' ? 'is-fail' : 'is-unknown'}">
        <h3>${label}: ${target}, ${familyWords(cell)}</h3>
        <p>${cell.finding}</p>
        ${cell.repeat === undefined ? '' : markup`<pre>${cell.repeat}</pre>`}
      </div>`,
  );
  return markup`<section id="open"><h2>Claims that are violated, unknown or not tested</h2>${items}</section>`;
}

/** The table of partitions. The target that serves the most requests on the minority's side comes first. */
function partitionSection({ targets, phases }: CapReport): Markup | undefined {
  const rows = targets
    .flatMap(({ name, cells }) => cells.map((cell) => ({ name, cell })))
    .filter(({ cell }) => cell.minority !== undefined)
    .sort((a, b) => (b.cell.minority ?? 0) - (a.cell.minority ?? 0));
  if (rows.length === 0) return undefined;
  const table = markup`<table class="own">
    ${tableHead('Target', '#Minority', '#Majority', '#Recovery time', 'Gave up', 'Claims')}
    <tbody>${rows.map(
      ({ name, cell }) => markup`<tr>
        <th scope="row"><a href="#${name}">${name}</a></th>
        ${shareCell(cell.minority)}${shareCell(cell.majority)}${numberCells(formatRecovery(cell, phases))}
        ${costCell(cell)}<td>${drawClaims(cell)}<div class="hint">${listClaims(cell, 'kept')}</div></td></tr>`,
    )}</tbody>
  </table>`;
  return markup`
    <section id="partitions">
      <h2>What a partition costs</h2>
      <p>While nodes cannot reach each other, a system can serve clients on both sides, or keep its data consistent, but
        not both. A system that serves the minority has to merge later what both sides wrote. A system that does not
        has nothing to merge. The shares are those of the clients on each side, the most available target first.</p>
      ${scrolling('Both sides of a partition', table)}
    </section>`;
}

const BAR = { width: 48, height: 6 } as const;

function shareCell(share: number | undefined): Markup {
  if (share === undefined) return markup`<td class="number">${NO_VALUE}</td>`;
  const bar = markup`<svg class="share" width="${BAR.width}" height="${BAR.height}" aria-hidden="true">
          <rect class="whole" width="${BAR.width}" height="${BAR.height}"/>
          <rect class="part" width="${Math.round(share * BAR.width)}" height="${BAR.height}"/></svg>`;
  return markup`<td class="number">${percent(share)}${bar}</td>`;
}

const cellClass = (verdict: Kept): string => verdict.replace(' ', '-');

function drawClaims(cell: CapCell): Markup {
  const style = cell.notApplicable === undefined ? cellClass(cell.verdict) : 'not-claimed';
  return markup`<span class="${style}">${describeClaims(cell)}</span>`;
}

/** A share of at least this counts as full service, because the share of a short run varies by chance. */
const FULL_SERVICE = 0.85;
/** Names of the consistency that no system can keep while it serves both sides of a partition. */
const STRONG_CONSISTENCY = /lineariz|strict.*serializ/i;

/** What the target gave up under a fault: service, and the claims that it violated or does not make. */
function costCell(cell: CapCell): Markup {
  const { served, minority = 0, claims, verdict } = cell;
  const claimsStrong = claims.some(({ property, checker }) =>
    STRONG_CONSISTENCY.test(`${property} ${checker}`),
  );
  const isWeak = minority > 1 / 2 && !claimsStrong;
  const costs = Object.entries({
    Service: describeLostService(cell),
    Consistency: isWeak ? 'it serves the minority, and does not claim linearizability in this workload' : '',
    Broken: listClaims(cell, 'broken'),
    'Not claimed': listClaims(cell, 'not claimed'),
  }).flatMap(([what, words]) => (words === '' ? [] : markup`<div><b>${what}:</b> ${words}</div>`));
  const none = verdict === 'kept' && served !== undefined ? 'nothing' : 'not known';
  return markup`<td class="wide">${costs.length === 0 ? none : costs}</td>`;
}

function describeLostService({ family, served, minority, majority }: CapCell): string {
  if (family === 'none') return '';
  const shares =
    minority === undefined ? { clients: served } : { 'the minority': minority, 'the majority': majority };
  return Object.entries(shares)
    .flatMap(([who, share = 1]) => (share >= FULL_SERVICE ? [] : `${percent(1 - share)} less for ${who}`))
    .join(', ');
}

function listClaims({ claims }: CapCell, wanted: Kept): string {
  return claims
    .filter(({ verdict }) => verdict === wanted)
    .map(({ property, failedUnclaimed }) => (failedUnclaimed ? `${property} (it did not hold)` : property))
    .join('; ');
}

/** All targets side by side, with the sign of their verdict and the share of requests served. */
function comparison({ targets }: CapReport): Markup | undefined {
  if (targets.length === 1) return undefined;
  const heads = targets.map(({ name }) => markup`<th scope="col"><a href="#${name}">${name}</a></th>`);
  const rows = targets[0].cells.map(({ family }, row) => {
    const cells = targets.map((target) => target.cells[row]);
    return markup`<tr><th scope="row">${familyWords({ family })}</th>${cells.map(comparisonCell)}</tr>`;
  });
  const table = markup`<table class="compare">
    <thead><tr><th>Faults</th>${heads}</tr></thead><tbody>${rows}</tbody>
  </table>`;
  return markup`
    <section id="all">
      <h2>All targets, all faults</h2>
      <p class="hint">${SIGNS.kept} claims hold, ${SIGNS.broken} violated, ${SIGNS.unknown} unknown,
        ${SIGNS['not tested']} not tested, ${SIGNS['not claimed']} not claimed, ${NO_VALUE} cannot happen. The number is
        the share of requests served during the fault.</p>
      ${scrolling('Targets side by side', table)}
    </section>`;
}

function comparisonCell(cell: CapCell): Markup {
  if (cell.notApplicable !== undefined) return markup`<td title="${cell.notApplicable}">${NO_VALUE}</td>`;
  const { verdict } = cell;
  return markup`<td title="${describeClaims(cell)}">
    <span class="sign ${cellClass(verdict)}">${SIGNS[verdict]}</span> ${percent(cell.served)}</td>`;
}

function guide({ phases, operationTimeoutMs, runsEach, runtime }: CapReport): Markup {
  const { quietMs, faultMs, afterMs } = phases;
  const entries = Object.entries({
    Claims:
      'What the target claims under this fault type, and what the checks of the recorded operations say. A ' +
      'claim holds only if a probe confirmed the fault and enough requests succeeded.',
    'Gave up':
      `What the target gave up: availability, if less than ${percent(FULL_SERVICE)} was served, and the claims ` +
      'that it violated or does not make under this fault.',
    Served:
      'Share of requests that succeeded during the fault, where 100% is as many as before the fault. A ' +
      `request that took longer than ${formatDuration(operationTimeoutMs)} was not served. A client that waits ` +
      'sends nothing, so each request is weighted by the time until the next request of its client.',
    'Minority, majority':
      'The share served on each side of a partition. Each client runs next to a node and is partitioned with ' +
      'it. A side with at most half of the nodes is a minority.',
    'Recovery time':
      'How long the slowest client was kept waiting once the fault was over. Median of the runs. Compare it with the ' +
      'line "no fault": some requests, such as those for a lock, always take a while.',
    Runs:
      `Each number comes from ${runsEach} runs (${runtime}): ${formatDuration(quietMs)} without faults, ` +
      `${formatDuration(faultMs)} of one fault, ${formatDuration(afterMs)} after it. All targets get the same ` +
      'faults. They are injected into the largest minority of the nodes, if the fault type allows that.',
  });
  return markup`
    <section id="guide"><h2>What the columns mean</h2>
      <dl class="guide">${entries.map(([name, text]) => markup`<dt>${name}</dt><dd>${text}</dd>`)}</dl>
    </section>`;
}

function targetSection({ name, summary, workload, nodes, cells }: CapTarget, { phases }: CapReport): Markup {
  const rows = cells.map((cell) =>
    cell.notApplicable === undefined
      ? markup`<tr><th scope="row">${familyWords(cell)}</th>
          ${numberCells(...[cell.served, cell.minority, cell.majority].map(percent), formatRecovery(cell, phases))}
          ${costCell(cell)}<td>${drawClaims(cell)}</td></tr>`
      : markup`<tr><th scope="row">${familyWords(cell)}</th><td colspan="6">${drawClaims(cell)}</td></tr>`,
  );
  const table = markup`<table class="own">
    ${tableHead('Faults', '#Served', '#Minority', '#Majority', '#Recovery time', 'Gave up', 'Claims')}
    <tbody>${rows}</tbody>
  </table>`;
  return markup`
    <section id="${name}">
      <h2>${name}</h2>
      <p>${summary.replace(/\.$/, '')}. Workload ${workload}, ${nodes} nodes.</p>
      ${scrolling('Requests served', table)}
      <details><summary>Runs and claims</summary>${claimTable(cells)}${runTable(cells, phases)}</details>
    </section>`;
}

function claimTable(cells: readonly CapCell[]): Markup {
  const rows = cells.flatMap((cell) =>
    cell.claims.map(
      ({ property, checker, verdict, failedUnclaimed }) => markup`<tr>
        <td>${familyWords(cell)}</td><td class="wide">${property}</td><td>${checker}</td>
        <td class="${cellClass(verdict)}">${SIGNS[verdict]} ${verdict}${
          failedUnclaimed === true ? ', and it did not hold' : ''
        }</td></tr>`,
    ),
  );
  return scrollingTable('Claims', ['Faults', 'Claim', 'Checker', 'Verdict'], rows);
}

function runTable(cells: readonly CapCell[], phases: CapReport['phases']): Markup {
  const rows = cells.flatMap((cell) =>
    cell.runs.map(
      (run) => markup`<tr><td>${familyWords(cell)}</td><td>${run.seed}</td>
        <td class="wide">${run.fault}</td><td class="wide">${run.why ?? run.evidence}</td>
        ${numberCells(percent(run.served), formatRecovery(run, phases))}</tr>`,
    ),
  );
  const columns = ['Faults', 'Seed', 'What happened', 'Observed effect', '#Served', '#Recovery time'];
  return scrollingTable('Runs', columns, rows);
}
