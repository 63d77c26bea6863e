/**
 * Recovery: once all faults are healed, a system that has served must serve again, and all its nodes must come back.
 * The nemesis waits for that (harness/history/recovery.ts), and the audit then asks each node and key (outages.ts).
 * This checker decides who is to blame. Unlike `progress`, it needs nothing of a workload, and it leaves the
 * system a generous time.
 */
import { UNCAUGHT, backgroundEntries, isApplicationRun } from '../../harness/history/external/background.ts';
import { type Checker, type Verdict, worst } from '../../harness/history/checker.ts';
import type { Lane } from '../../harness/history/figure.ts';
import { type History, isClient, pairCalls } from '../../harness/history/operation.ts';
import {
  type AuditResult,
  findAudit,
  type Marked,
  RECOVERY,
  type Unhealthy,
  type Wait,
  unhealthyIn,
  waitsIn,
  isExitOf,
} from '../../harness/history/recovery.ts';
import {
  describeErrorMessage,
  isError,
  isRefusal,
  isRefused,
  isClientBug,
} from '../../harness/history/errors.ts';
import { faultSpans } from '../../harness/history/faults.ts';
import { formatList, plural, spanWords } from '../../harness/base/words.ts';
import { errorWords } from './errors.ts';
import { type Finding, describeOnset, explainAudit, explainSilentNodes } from './outages.ts';
import { firstAndLast } from '../common/sketch.ts';

const AFTER_FAULT_NS = 1e9;

/** The mark of a cluster that is not healthy, unless an uncaught error has ended the node. That is another finding. */
function findUnhealthy(history: History): Marked<Unhealthy> | undefined {
  const unhealthy = unhealthyIn(history);
  if (unhealthy === undefined) return undefined;
  const isExplained = backgroundEntries(history, UNCAUGHT).some(({ node }) =>
    isExitOf(unhealthy.value, node),
  );
  return isExplained ? undefined : unhealthy;
}

function findWholeAudit(history: History): Marked<AuditResult> | undefined {
  const audit = findAudit(history);
  return audit?.value.wasStopped ? undefined : audit;
}

/**
 * The fault after which these failures began.
 *
 * @param inRow how many successes in a row show that the function worked: more than one if it fails only now and then
 */
function findOnset(ends: History, history: History, inRow = 1): string {
  const last = ends.at(-1);
  if (last === undefined) return '';
  const nodes = new Set(ends.map(({ node }) => node));
  const own = history.filter(
    ({ f, type, node, time }) => f === last.f && type !== 'invoke' && nodes.has(node) && time <= last.time,
  );
  let successes = 0;
  let servedNs = 0;
  for (const { type, time } of own) {
    successes = type === 'ok' ? successes + 1 : 0;
    if (successes >= inRow) servedNs = time;
  }
  const message = describeErrorMessage(last);
  const first = own.find((entry) => entry.time > servedNs && describeErrorMessage(entry) === message) ?? last;
  return describeOnset({ servedNs, failedNs: first.time }, faultSpans(history));
}

function stillDown({ time, value: { nodes, why } }: Marked<Unhealthy>): Finding {
  const who = nodes.length === 0 ? 'The cluster' : formatList(nodes);
  const problem = {
    title: `${who} did not recover`,
    kind: 'not back',
    sentence: `${who} did not recover, though no fault was active.`,
    explanation: `With no fault active, ${why}`.replace(/\.?$/, ". See the nodes' logs."),
    window: [time, time] as const,
    nodes,
  };
  return { valid: false, problem };
}

function stillStuck(mark: Marked<Wait>, history: History): Finding {
  const { time } = mark;
  const { healed, stuck = [] } = mark.value;
  const calls = pairCalls(history.filter((entry) => entry.time >= healed && entry.time <= time)).filter(
    ({ invoke, completion }) => completion?.type !== 'ok' && (stuck.length === 0 || stuck.includes(invoke.f)),
  );
  const ends = calls.flatMap(({ completion }) => completion ?? []);
  const what = stuck.length === 0 ? 'operation' : stuck.join(' and no ');
  const calm = faultSpans(history).length === 0 ? 'no fault was injected' : 'all faults were healed';
  const doubt = doubtOf(history, mark, ends, stuck);
  const onset = mark.value.isOwed ? findOnset(ends, history) : '';
  const outage = onset && ` The errors: ${errorWords(ends)}.${onset}`;
  const wait = { from: healed, to: time };
  const lanes: Lane[] = [
    { name: 'nodes', marks: [{ ...wait, label: 'no active fault', look: 'state' }] },
    {
      name: 'clients',
      marks: [{ ...wait, label: `${plural(calls.length, 'attempt')}: ${errorWords(ends)}`, look: 'wrong' }],
    },
  ];
  const problem = {
    title: doubt === undefined ? 'The system did not recover' : `No ${what} succeeds`,
    kind: 'no recovery',
    sentence: `No ${what} succeeded for ${spanWords(time - healed)}, though ${calm}.${outage}`,
    explanation:
      `From ${spanWords(healed)} on, no fault was active. Clients tried ${plural(calls.length, 'time')}: ` +
      `${errorWords(ends)}. ${doubt ?? suggestRemedy(mark.value, ends)}`,
    operations: firstAndLast(calls).map(({ invoke }) => invoke.index),
    window: [healed, time] as const,
    figures: [{ shape: 'lanes', title: 'Waiting for the system to recover', lanes } as const],
  };
  return { valid: doubt === undefined ? false : 'unknown', problem };
}

/** An instance of an application has not done again what it did before the faults, though its process lives. */
function stillLagging(mark: Marked<Wait>, history: History): Finding {
  const { time } = mark;
  const { healed, lags = [] } = mark.value;
  const [{ f, symptom }] = lags;
  const alike = lags.filter((lag) => lag.f === f && lag.symptom === symptom);
  const nodes = alike.map(({ node }) => node).sort();
  const calls = pairCalls(history.filter((entry) => entry.time >= healed && entry.time <= time)).filter(
    ({ invoke, completion }) =>
      invoke.f === f && completion?.type !== 'ok' && nodes.includes(completion?.node ?? ''),
  );
  const ends = calls.flatMap(({ completion }) => completion ?? []);
  const rates = alike.flatMap(({ rate }) => rate ?? []);
  const sum = (field: 'errors' | 'attempts'): number => rates.reduce((all, rate) => all + rate[field], 0);
  // A rate counts no refusals, so they cannot excuse it.
  const errors = rates.length === 0 ? ends : ends.filter((end) => !isRefusal(end));
  const doubt = errors.length === 0 ? undefined : doubtOf(history, mark, errors, [f]);
  const count =
    rates.length === 0
      ? `Clients tried ${plural(ends.length, 'time')}`
      : `${sum('errors')} of the last ${sum('attempts')} ended in an error. The errors since the healing`;
  const tried = errors.length === 0 ? '' : ` ${count}: ${errorWords(errors)}.`;
  const onset = findOnset(errors, history, rates.at(0)?.attempts);
  const lag = `${formatList(nodes)} ${symptom} for ${spanWords(time - healed)}`;
  const marks = [{ from: healed, to: time, label: symptom, look: 'wrong' } as const];
  const problem = {
    title: `${formatList(nodes)} did not recover`,
    kind: 'instance did not recover',
    origin: symptom,
    sentence: `${lag}, though all faults were healed.${tried}${onset}`,
    explanation:
      `Each instance must recover without a restart. From ${spanWords(healed)} on, no fault was active. ` +
      (doubt ?? suggestRemedy(mark.value, errors)),
    operations: firstAndLast(calls).map(({ invoke }) => invoke.index),
    // The cause lies before the wait.
    window: [Math.max(0, healed - AFTER_FAULT_NS), time] as const,
    nodes,
    figures: [
      {
        shape: 'lanes',
        title: 'Waiting for the instances to recover',
        lanes: nodes.map((node) => ({ name: node, node, marks })),
      } as const,
    ],
  };
  return { valid: doubt === undefined ? false : 'unknown', problem };
}

const LIST_IN_MAY_FAIL =
  "If the system is allowed to reject these operations for this long, list them in the workload's `mayFail`.";

function suggestRemedy({ isOwed }: Wait, ends: History): string {
  const more = isOwed && ends.some(isRefused) ? ` ${LIST_IN_MAY_FAIL}` : '';
  return `If the system needs more time, raise --recovery-limit.${more}`;
}

/** A reason why the system may not be at fault, with the remedy. */
function doubtOf(
  history: History,
  wait: Marked<Wait>,
  ends: History,
  stuck: readonly string[],
): string | undefined {
  // Before the first success the nemesis waits for only a part of the recovery limit, which proves nothing.
  const first = history.find((entry) => entry.type === 'ok' && isClient(entry));
  if (first === undefined) return 'No operation has ever succeeded, so the client may have a bug.';
  if (first.index > wait.index)
    return (
      `The system first served at ${spanWords(first.time)}, when the test was over. ` +
      "Let the target's `ready` wait until it serves."
    );
  if (2 * ends.filter(isClientBug).length > ends.length) return 'Fix the client first.';
  if (wait.value.isOwed) return undefined;
  // An application may rightly refuse from some moment on, as a shop does that is sold out.
  const isRefusing = isApplicationRun(history) && 2 * ends.filter(isRefusal).length > ends.length;
  if (!isRefusing && (stuck.length === 0 || 2 * ends.filter(isError).length > ends.length)) return undefined;
  return LIST_IN_MAY_FAIL;
}

/**
 * Fails if an operation, a node or a key did not serve again. `unknown` if the client or the workload may be the
 * reason. It does not apply to runs without a wait and without an audit.
 */
export const recovery: Checker = {
  name: RECOVERY,
  prefixClosed: true,
  applies: (history) =>
    waitsIn(history).length > 0 || (findUnhealthy(history) ?? findWholeAudit(history)) !== undefined,
  check(history, { isExternal }): Verdict {
    const waits = waitsIn(history);
    const unhealthy = findUnhealthy(history);
    const audit = findWholeAudit(history);
    const findings = [
      ...(unhealthy === undefined ? [] : [stillDown(unhealthy)]),
      ...waits
        .filter(({ value }) => value.stuck !== undefined)
        .map((wait) => (wait.value.lags === undefined ? stillStuck : stillLagging)(wait, history)),
      ...(audit === undefined ? [] : explainAudit(audit, history)),
    ];
    // The run has waited for each instance of an application, and sends a node program's final reads to any node.
    const isServer = isExternal === true && !isApplicationRun(history);
    if (findings.length === 0 && isServer && audit !== undefined)
      findings.push(...explainSilentNodes(audit.value));
    return {
      valid: worst(findings.map(({ valid }) => valid)),
      summary: findings.at(0)?.problem.sentence ?? summarizeRecovery(waits, audit?.value),
      problems: findings.map(({ problem }) => problem),
      examined: { judged: Math.max(waits.length, Number(audit !== undefined)), what: 'recoveries' },
    };
  },
};

function summarizeRecovery(waits: readonly Marked<Wait>[], audit: AuditResult | undefined): string {
  const longest = waits.reduce((most, { time, value }) => Math.max(most, time - value.healed), 0);
  const minorities = audit?.servedWithout.map((away) => formatList(away)) ?? [];
  const without = minorities.length === 0 ? '' : `, also without ${minorities.join(', and without ')}`;
  return [
    ...(waits.length === 0
      ? []
      : [`With all faults healed, the slowest recovery took ${spanWords(longest)}.`]),
    ...(audit === undefined ? [] : [`The audit found no outage${without}.`]),
  ].join(' ');
}
