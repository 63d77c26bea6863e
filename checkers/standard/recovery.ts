/**
 * Recovery: once all faults are healed, a system that has served must serve again, and all its nodes must come back.
 * The nemesis waits for that (harness/history/recovery.ts), and the audit then asks each node and key (outages.ts).
 * This checker decides whether a failure is the system's fault. Unlike `progress`, it needs nothing from a workload,
 * and it gives the system a generous time.
 */
import { sum } from '../../harness/base/collections.ts';
import { UNCAUGHT, backgroundEntries, isApplicationRun } from '../../harness/history/external/background.ts';
import { type Checker, type Verdict, worst } from '../../harness/history/checker.ts';
import type { Lane } from '../../harness/history/figure.ts';
import type { Call, History, Operation } from '../../harness/history/operation.ts';
import { isClient, pairCalls } from '../../harness/history/operation.ts';
import type { AuditResult, Lag, Marked, Unhealthy, Wait } from '../../harness/history/recovery.ts';
import {
  RECOVERY,
  findAudit,
  isExitOf,
  findUnhealthyEntry,
  listRecoveryWaits,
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
import { errorWords } from './error-kinds.ts';
import { type Finding, describeCause, explainAudit, explainSilentNodes } from './outages.ts';
import { firstAndLast } from '../common/sketch.ts';

/** An instance's problem begins this long before the healing, so that reports connect it with the last fault. */
const BEFORE_HEALING_NS = 1e9;

const areMost = (entries: History, test: (entry: Operation) => boolean): boolean =>
  2 * entries.filter(test).length > entries.length;

function listUnsuccessfulCalls({ time, value: { healed } }: Marked<Wait>, history: History): Call[] {
  const duringWait = history.filter((entry) => entry.time >= healed && entry.time <= time);
  return pairCalls(duringWait).filter(({ completion }) => completion?.type !== 'ok');
}

/** The mark of a cluster that is not healthy, unless an uncaught error has ended the node. That is another finding. */
function findUnhealthy(history: History): Marked<Unhealthy> | undefined {
  const unhealthy = findUnhealthyEntry(history);
  if (unhealthy === undefined) return undefined;
  const isExplained = backgroundEntries(history, UNCAUGHT).some(({ node }) =>
    isExitOf(unhealthy.value, node),
  );
  return isExplained ? undefined : unhealthy;
}

function findCompletedAudit(history: History): Marked<AuditResult> | undefined {
  const audit = findAudit(history);
  return audit?.value.wasStopped ? undefined : audit;
}

/**
 * The sentence that names the fault after which these failures began, if there is such a fault.
 *
 * @param successesNeeded how many successes in a row show that the function worked
 */
function describeOnset(failures: History, history: History, successesNeeded = 1): string[] {
  const last = failures.at(-1);
  if (last === undefined) return [];
  const nodes = new Set(failures.map(({ node }) => node));
  const completions = history.filter(
    ({ f, type, node, time }) => f === last.f && type !== 'invoke' && nodes.has(node) && time <= last.time,
  );
  let successes = 0;
  let servedNs = 0;
  for (const { type, time } of completions) {
    successes = type === 'ok' ? successes + 1 : 0;
    if (successes >= successesNeeded) servedNs = time;
  }
  // The outage began with the first error since then that has the same message as the last one.
  const message = describeErrorMessage(last);
  const first =
    completions.find((entry) => entry.time > servedNs && describeErrorMessage(entry) === message) ?? last;
  const cause = describeCause({ servedNs, failedNs: first.time }, faultSpans(history));
  return cause === undefined ? [] : [`That began after ${cause}.`];
}

function explainUnhealthy({ time, value: { nodes, why } }: Marked<Unhealthy>): Finding {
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

/** Explains a wait that timed out because some functions, or all of them, did not succeed again. */
function explainStuck(mark: Marked<Wait>, history: History): Finding {
  const { time } = mark;
  const { healed, stuck = [], isOwed: workedBeforeFault } = mark.value;
  const isEverythingStuck = stuck.length === 0;
  const calls = listUnsuccessfulCalls(mark, history).filter(
    ({ invoke }) => isEverythingStuck || stuck.includes(invoke.f),
  );
  const failures = calls.flatMap(({ completion }) => completion ?? []);
  const what = isEverythingStuck ? 'operation' : stuck.join(' and no ');
  const calm = faultSpans(history).length === 0 ? 'no fault was injected' : 'all faults were healed';
  const whyUnknown = findOtherCause(mark, failures, history);
  const sentences = [`No ${what} succeeded for ${spanWords(time - healed)}, though ${calm}.`];
  const onset = workedBeforeFault ? describeOnset(failures, history) : [];
  if (onset.length > 0) sentences.push(`The errors: ${errorWords(failures)}.`, ...onset);
  const wait = { from: healed, to: time };
  const attempts = `${plural(calls.length, 'attempt')}: ${errorWords(failures)}`;
  const lanes: Lane[] = [
    { name: 'nodes', marks: [{ ...wait, label: 'no active fault', look: 'state' }] },
    { name: 'clients', marks: [{ ...wait, label: attempts, look: 'wrong' }] },
  ];
  const problem = {
    title: whyUnknown === undefined ? 'The system did not recover' : `No ${what} succeeds`,
    kind: 'no recovery',
    sentence: sentences.join(' '),
    explanation:
      `From ${spanWords(healed)} on, no fault was active. Clients tried ${plural(calls.length, 'time')}: ` +
      `${errorWords(failures)}. ${whyUnknown ?? suggestRemedy(mark.value, failures)}`,
    operations: firstAndLast(calls).map(({ invoke }) => invoke.index),
    window: [healed, time] as const,
    figures: [{ shape: 'lanes', title: 'Waiting for the system to recover', lanes } as const],
  };
  return { valid: whyUnknown === undefined ? false : 'unknown', problem };
}

/** An instance of an application has not done again what it did before the faults, though its process lives. */
function explainLagging(mark: Marked<Wait>, history: History): Finding {
  const { time } = mark;
  const { healed, lags = [] } = mark.value;
  const [{ f, symptom }] = lags;
  const alike = lags.filter((lag) => lag.f === f && lag.symptom === symptom);
  const nodes = alike.map(({ node }) => node).sort();
  const calls = listUnsuccessfulCalls(mark, history).filter(
    ({ invoke, completion }) => invoke.f === f && nodes.some((node) => node === completion?.node),
  );
  const failures = calls.flatMap(({ completion }) => completion ?? []);
  // An instance that fails only part of its calls has a rate of errors. That rate ignores refusals, and so does this.
  const rates = alike.flatMap(({ rate }) => rate ?? []);
  const errors = rates.length === 0 ? failures : failures.filter((failure) => !isRefusal(failure));
  const sentences = [
    `${formatList(nodes)} ${symptom} for ${spanWords(time - healed)}, though all faults were healed.`,
  ];
  let whyUnknown: string | undefined;
  if (errors.length > 0) {
    // An instance that fails now and then has worked only if it succeeded as often in a row as its rate has attempts.
    sentences.push(describeErrors(errors, rates), ...describeOnset(errors, history, rates.at(0)?.attempts));
    whyUnknown = findOtherCause(mark, errors, history);
  }
  const marks = [{ from: healed, to: time, label: symptom, look: 'wrong' } as const];
  const lanes = nodes.map((node) => ({ name: node, node, marks }));
  const problem = {
    title: `${formatList(nodes)} did not recover`,
    kind: 'instance did not recover',
    origin: symptom,
    sentence: sentences.join(' '),
    explanation:
      `Each instance must recover without a restart. From ${spanWords(healed)} on, no fault was active. ` +
      (whyUnknown ?? suggestRemedy(mark.value, errors)),
    operations: firstAndLast(calls).map(({ invoke }) => invoke.index),
    window: [Math.max(0, healed - BEFORE_HEALING_NS), time] as const,
    nodes,
    figures: [{ shape: 'lanes', title: 'Waiting for the instances to recover', lanes } as const],
  };
  return { valid: whyUnknown === undefined ? false : 'unknown', problem };
}

function describeErrors(errors: History, rates: readonly NonNullable<Lag['rate']>[]): string {
  if (rates.length === 0) return `Clients tried ${plural(errors.length, 'time')}: ${errorWords(errors)}.`;
  const share = `${sum(rates.map((rate) => rate.errors))} of the last ${sum(rates.map((rate) => rate.attempts))}`;
  return `${share} ended in an error. The errors since the healing: ${errorWords(errors)}.`;
}

const LIST_IN_MAY_FAIL =
  "If the system is allowed to reject these operations for this long, list them in the workload's `mayFail`.";

function suggestRemedy({ isOwed: workedBeforeFault }: Wait, failures: History): string {
  const more = workedBeforeFault && failures.some(isRefused) ? ` ${LIST_IN_MAY_FAIL}` : '';
  return `If the system needs more time, raise --recovery-limit.${more}`;
}

/** A reason why the system may not be at fault, with the remedy. */
function findOtherCause(wait: Marked<Wait>, failures: History, history: History): string | undefined {
  const { stuck = [], lags, isOwed: workedBeforeFault } = wait.value;
  // Before the first success the nemesis waits for only a part of the recovery limit, which proves nothing.
  const first = history.find((entry) => entry.type === 'ok' && isClient(entry));
  if (first === undefined) return 'No operation has ever succeeded, so the client may have a bug.';
  if (first.index > wait.index)
    return (
      `The system first served at ${spanWords(first.time)}, when the test was over. ` +
      "Let the target's `ready` wait until it serves."
    );
  if (areMost(failures, isClientBug)) return 'Fix the client first.';
  // Functions that worked until a fault must work again, even if the system now refuses them.
  if (workedBeforeFault) return undefined;
  // An application may rightly refuse from some moment on, as a shop does that is sold out.
  const isRefusing = isApplicationRun(history) && areMost(failures, isRefusal);
  const areOnlySomeStuck = stuck.length > 0 || lags !== undefined;
  const mayBeRegularFailures = areOnlySomeStuck && !areMost(failures, isError);
  return isRefusing || mayBeRegularFailures ? LIST_IN_MAY_FAIL : undefined;
}

/**
 * Fails if an operation, a node or a key did not serve again. `unknown` if the client or the workload may be the
 * reason. It does not apply to runs without a wait and without an audit.
 */
export const recovery: Checker = {
  name: RECOVERY,
  prefixClosed: true,
  applies: (history) =>
    listRecoveryWaits(history).length > 0 ||
    (findUnhealthy(history) ?? findCompletedAudit(history)) !== undefined,
  check(history, { isExternal }): Verdict {
    const waits = listRecoveryWaits(history);
    const unhealthy = findUnhealthy(history);
    const audit = findCompletedAudit(history);
    const findings = unhealthy === undefined ? [] : [explainUnhealthy(unhealthy)];
    for (const wait of waits) {
      const { stuck, lags } = wait.value;
      const hasTimedOut = stuck !== undefined;
      if (hasTimedOut)
        findings.push(lags === undefined ? explainStuck(wait, history) : explainLagging(wait, history));
    }
    if (audit !== undefined) findings.push(...explainAudit(audit, history));
    // A node that served no final read is suspect only in a server. The run has already waited for each instance of
    // an application, and the final reads of a node program are not sent to every node.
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
  const sentences: string[] = [];
  if (waits.length > 0)
    sentences.push(`With all faults healed, the slowest recovery took ${spanWords(longest)}.`);
  if (audit !== undefined) sentences.push(`The audit found no outage${without}.`);
  return sentences.join(' ');
}
