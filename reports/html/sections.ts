/** The sections of the page that need no script: what was tested, claims, checks, faults and help. */
import type { Validity } from '../../harness/history/checker.ts';
import { listRunVariations } from '../../harness/history/variety.ts';
import type { JsonObject } from '../../harness/base/json.ts';
import type { RunRecord } from '../../harness/store/reporter.ts';
import type { FaultRecord } from '../../harness/store/results.ts';
import { buildAuditModel, type AuditModel } from '../../harness/store/audit-model.ts';
import { describeFaultSettings } from '../../harness/store/fault-count.ts';
import { sumOperations } from '../../harness/store/run-model.ts';
import { type ReportedRun, countReportedFaults, buildOriginalModel } from '../shrunk-run.ts';
import { nameFault, narrowToHeld } from '../../harness/store/fault-record.ts';
import { formatDuration } from '../../harness/base/time.ts';
import { capitalized, formatCount, plural } from '../../harness/base/words.ts';
import {
  describeLostBytes,
  faultWords,
  claimsInOrder,
  claimWords,
  isDecisive,
  outcomeWords,
  seconds,
  confirmationWords,
  stoppedWords,
  targetWords,
  verdictWords,
} from '../words.ts';
import { markup, numberCells, scrollingTable, section, type Markup } from './markup.ts';
import { linkTo, showButton } from './viewer/links.ts';
import { isSimulator, SIM } from '../../harness/base/simulators.ts';
import { compact } from '../compact.ts';

const DETAILS_MAX = 20_000;

export function testedSection(record: ReportedRun): Markup {
  const { plan, results, original } = record;
  const { stopped, notes = [] } = results;
  const { seed, failure } = buildOriginalModel(record);
  const totals = sumOperations(results.counts);
  const { injected, confirmed, masked, settings } = countReportedFaults(record);
  const maskedNote = masked === 0 ? '' : `, ${formatCount(masked)} masked by other faults`;
  const probes = `${formatCount(confirmed)} of them confirmed by a probe${maskedNote}`;
  const audit = buildAuditModel(record);
  const isOtherSeed = plan.seed !== seed;
  const facts = compact([
    failure !== undefined && ['Name of the failure', failure],
    ['Target', targetWords(plan)],
    plan.mistake !== undefined && ['Deliberate bug', plan.mistake],
    ['Workload', plan.workload],
    ['Nodes', `${plan.nodes.join(', ')} (runtime ${plan.runtime})`],
    ['Clients', clientWords(plan)],
    ...listRunVariations(plan).map(({ subject, words }) =>
      subject === 'habit' ? ['Habit', `clients ${words}`] : [capitalized(subject), words],
    ),
    ['Faults requested', requestedWords(plan)],
    ['Time limit', formatDuration(plan.timeLimitMs)],
    stopped && ['Stopped early', stoppedWords(stopped)],
    ...notes.map((note) => ['Note', note]),
    ['Operations', `${formatCount(totals.all)}: ${outcomeWords(totals).join(', ')}`],
    audit && ['Audit', describeAudit(audit)],
    ['Faults injected', `${formatCount(injected)}, ${probes}${describeFaultSettings(settings)}`],
    ['Seed', isOtherSeed ? `${seed}; shrinking changed it to ${plan.seed}` : seed],
    ['Started', plan.started],
    ['Versions', `splitbrain ${plan.versions.splitbrain}, Node ${plan.versions.node}`],
  ]);
  const rows = facts.map(([name, value]) => markup`<dt>${name}</dt><dd>${value}</dd>`);
  const title = original === undefined ? 'What was tested' : 'What the shrunk run tested';
  return section('tested', title, markup`<dl class="facts">${rows}</dl>`);
}

function describeAudit({ fromNs, toNs, calls, repeatCount, result }: AuditModel): string {
  // Older versions did not count the repeats.
  const repeats = repeatCount > 0 ? plural(repeatCount, 'repeat') : 'repeats';
  const outside = result.repeatedNs === undefined ? '' : `, and ${repeats} outside the history`;
  return `from ${seconds(fromNs)} to ${seconds(toNs)}: ${formatCount(calls.length)} of these operations${outside}`;
}

/** A recorded scenario lists its faults, and so has no interval between them. Its clients may replay operations. */
function isRecorded({ intervalMs }: RunRecord['plan']): boolean {
  return intervalMs === 0;
}

function clientWords(plan: RunRecord['plan']): string {
  const { concurrency, rate, localClients } = plan;
  const number =
    localClients === true ? `${concurrency}, each partitioned together with its node` : concurrency;
  if (rate !== undefined) return `${number}, ${rate} operations per second in total`;
  return isRecorded(plan) ? String(number) : `${number}, each as fast as possible`;
}

function requestedWords(plan: RunRecord['plan']): string {
  if (plan.nemesis === 'none') return 'none';
  return `${plan.nemesis}, ${isRecorded(plan) ? 'from a list' : `about every ${formatDuration(plan.intervalMs)}`}`;
}

export function claimsSection({ plan, results }: RunRecord): Markup | undefined {
  if (results.claims.length === 0) return undefined;
  const rows = claimsInOrder(results).map((claim) => {
    const { word, decides, note } = claimWords(claim);
    const { property, checker, valid } = claim;
    const head = markup`<td>${badge(valid, decides, word)}</td><th scope="row">${property}</th>`;
    return markup`<tr>${head}<td>${checker}</td><td>${note}</td></tr>`;
  });
  const table = scrollingTable('Table of claims', ['Verdict', 'Claim', 'Checked by', 'Note'], rows);
  const content = markup`
    <p class="hint">A violated claim fails the run, unless the claim does not apply under the injected faults.</p>
    ${table}`;
  return section('claims', `What ${plan.targetName} claims`, content);
}

export function checksSection({ results }: RunRecord): Markup {
  const rows = results.checks.map((check) => {
    const decisive = isDecisive(check, results);
    const aside = decisive ? '' : ' (does not count: not claimed under these faults)';
    const details =
      check.details &&
      markup`<details><summary>Details</summary><pre>${detailsText(check.details)}</pre></details>`;
    return markup`<tr>
      <td>${badge(check.valid, decisive)}</td><th scope="row">${check.checker}</th>
      <td class="wide">${check.summary}${aside}${details}</td>
      ${numberCells(formatDuration(check.tookMs))}</tr>`;
  });
  const caption = "Each check searches the recorded history, or the nodes' logs, for one kind of error.";
  const content = scrollingTable('Table of checks', ['Verdict', 'Check', 'Result', '#Took'], rows, caption);
  return section('checks', 'Checks', content);
}

/** The details of a long run can have megabytes. */
function detailsText(details: JsonObject): string {
  const text = JSON.stringify(details, null, 2);
  return text.length <= DETAILS_MAX ? text : `${text.slice(0, DETAILS_MAX)}\n… results.json has the rest.`;
}

export function faultsSection({ results, original }: ReportedRun): Markup | undefined {
  if (results.faults.length === 0) return undefined;
  const table = scrollingTable(
    'Table of faults',
    ['Fault', 'What was done', 'How', '#From', '#To', 'Seen by a probe', 'Healed', ''],
    results.faults.map(faultRow),
    'A fault counts only if a probe saw its effect. It is masked if other faults had stopped every node that ' +
      'could have seen it. A fault that is neither seen nor masked makes the verdict unknown.',
  );
  return section('faults', original === undefined ? 'Faults' : 'Faults of the shrunk run', table);
}

/** A storm of restarts loses bytes many times. results.json has them all. */
const LOSSES_MAX = 10;

function faultRow(record: FaultRecord, place: number): Markup {
  const fault = narrowToHeld(record);
  // Checkers date a fault by the start of its injection, which takes a while on real nodes.
  const begun = seconds(record.start);
  const injection = begun === seconds(fault.start) ? '' : `; the injection began at ${begun}`;
  const link = linkTo({ fault: place });
  const { done, how } = faultWords(fault);
  const lost = describeLostBytes(fault, LOSSES_MAX).map((sentence) => markup`<br>${sentence}`);
  const seen = capitalized(confirmationWords(fault));
  const hidden = ` ${fault.family} at ${seconds(fault.start)} on the timeline`;
  return markup`<tr${link}>
    <th scope="row">${nameFault(fault)}</th><td class="wide">${done}${injection}${lost}</td><td>${how}</td>
    ${numberCells(seconds(fault.start), fault.end === undefined ? 'never' : seconds(fault.end))}
    ${evidenceCell(seen, fault.evidence)}${evidenceCell(fault.healed ? 'Yes' : 'No', fault.healEvidence)}
    <td>${showButton(link, 'Show', hidden)}</td></tr>`;
}

function evidenceCell(word: string, evidence: string): Markup {
  return markup`<td><strong>${word}</strong>: ${evidence}</td>`;
}

export function planSection({ plan }: RunRecord): Markup {
  const json = markup`<pre id="plan-json">${JSON.stringify(plan, null, 2)}</pre>`;
  const content = markup`
    <p class="hint">${repeatWords(plan.runtime)}</p>
    <details><summary>The whole plan (test.json)</summary>${json}</details>`;
  return section('plan', 'Settings', content);
}

function repeatWords(runtime: string): string {
  return isSimulator(runtime)
    ? `${runtime === SIM ? 'In the simulator' : 'With the same image,'} the same seed gives the same history, ` +
        'byte for byte.'
    : 'The same seed gives the same operations, and the same faults at the same times. ' +
        'But nodes and network behave differently each time, so it may take several runs to see the error again.';
}

export function guideSection(): Markup {
  const content = markup`
      <p>The test ran a cluster of nodes. Several <strong>clients</strong> used it at the same time, each with one
      operation at a time. Meanwhile a <strong>nemesis</strong> injected faults: it cut the network, and it killed or
      froze nodes. The test recorded the start, the end and the outcome of every operation. <strong>ok</strong> means
      that it happened, and <strong>fail</strong> that it certainly did not. <strong>info</strong> means unknown, for
      example because no response came. The operation may still take effect later, so the timeline draws it with an open
      end. Reports name a client by its <strong>process</strong> number, and it takes a new number after each unknown
      outcome. With ten clients, the row "process 3…" has the processes 3, 13, 23 and so on.</p>
      <p>Afterwards, <strong>checks</strong> searched this record for outcomes that a correct system cannot produce. A
      system may be unavailable, but its responses must not contradict each other. <strong>Linearizable</strong> means
      that the operations can be put in one order, in which each takes effect at a moment between its start and its
      end.</p>
      <p>The <strong>culprit</strong> is the operation whose result is impossible. It is red and has a ✗. Select any
      operation, fault or message to see that moment: the state of each node, the logs, and the line of code if it is
      known.</p>
      <p><strong>PASS</strong> means that this run found no violated claim. It does not prove that there is none.
      <strong>FAIL</strong> means that it found one. <strong>UNKNOWN</strong> means that the run is inconclusive. Do not
      treat it as a pass.</p>`;
  return section('guide', 'How to read this report', content);
}

/** A small label for a verdict. It is grey if the verdict does not decide the run; the text beside it says so too. */
export function badge(valid: Validity, decisive: boolean, word: string = verdictWords(valid).word): Markup {
  return markup`<span class="badge ${decisive ? verdictClass(valid) : 'is-aside'}">${word}</span>`;
}

export function verdictClass(valid: Validity): string {
  return { true: 'is-pass', false: 'is-fail', unknown: 'is-unknown' }[`${valid}`];
}
