/**
 * Recovery: once all faults are healed, a system that has served must serve again, and all its nodes must come back.
 * The nemesis waits for that (harness/history/recovery.ts), and the audit then asks each node and key (outages.ts).
 * This checker decides whether a failure is the system's fault. Unlike `progress`, it needs nothing from a workload,
 * and it gives the system a generous time.
 */
import { UNCAUGHT, backgroundEntries, isApplicationRun } from '../../harness/history/external/background.ts';
import { type Checker, type Verdict, worst } from '../../harness/history/checker.ts';
import type { Lane } from '../../harness/history/figure.ts';
import {
  type Call,
  type History,
  type Operation,
  isClient,
  pairCalls,
} from '../../harness/history/operation.ts';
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

/** An instance's problem begins this long before the healing, so that reports connect it with the last fault. */
const BEFORE_HEALING_NS = 1e9;

const areMost = (entries: History, test: (entry: Operation) => boolean): boolean =>
  2 * entries.filter(test).length > entries.length;

const listCallsDuring = ({ time, value: { healed } }: Marked<Wait>, history: History): Call[] =>
  pairCalls(history.filter((entry) => entry.time >= healed && entry.time <= time));

/** The mark of a cluster that is not healthy, unless an uncaught error has ended the node. That is another finding. */
function findUnhealthy(history: History): Marked<Unhealthy> | undefined {
  const unhealthy = unhealthyIn(history);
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
 * The fault after which these failures began.
 *
 * @param inRow how many successes in a row show that the function worked: more than one if it fails only now and then
 */
function findOnset(failures: History, history: History, inRow = 1): string {
  const last = failures.at(-1);
  if (last === undefined) return '';
  const nodes = new Set(failures.map(({ node }) => node));
  const completions = history.filter(
    ({ f, type, node, time }) => f === last.f && type !== 'invoke' && nodes.has(node) && time <= last.time,
  );
  let successes = 0;
  let servedNs = 0;
  for (const { type, time } of completions) {
    successes = type === 'ok' ? successes + 1 : 0;
    if (successes >= inRow) servedNs = time;
  }
  const message = describeErrorMessage(last);
  const first =
    completions.find((entry) => entry.time > servedNs && describeErrorMessage(entry) === message) ?? last;
  return describeOnset({ servedNs, failedNs: first.time }, faultSpans(history));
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

function explainStuck(mark: Marked<Wait>, history: History): Finding {
  const { time } = mark;
  const { healed, stuck = [] } = mark.value;
  const calls = listCallsDuring(mark, history).filter(
    ({ invoke, completion }) => completion?.type !== 'ok' && (stuck.length === 0 || stuck.includes(invoke.f)),
  );
  const failures = calls.flatMap(({ completion }) => completion ?? []);
  const what = stuck.length === 0 ? 'operation' : stuck.join(' and no ');
  const calm = faultSpans(history).length === 0 ? 'no fault was injected' : 'all faults were healed';
  const excuse = findExcuse(history, mark, failures, stuck);
  const onset = mark.value.isOwed ? findOnset(failures, history) : '';
  const outage = onset && ` The errors: ${errorWords(failures)}.${onset}`;
  const wait = { from: healed, to: time };
  const attempts = `${plural(calls.length, 'attempt')}: ${errorWords(failures)}`;
  const lanes: Lane[] = [
    { name: 'nodes', marks: [{ ...wait, label: 'no active fault', look: 'state' }] },
    { name: 'clients', marks: [{ ...wait, label: attempts, look: 'wrong' }] },
  ];
  const problem = {
    title: excuse === undefined ? 'The system did not recover' : `No ${what} succeeds`,
    kind: 'no recovery',
    sentence: `No ${what} succeeded for ${spanWords(time - healed)}, though ${calm}.${outage}`,
    explanation:
      `From ${spanWords(healed)} on, no fault was active. Clients tried ${plural(calls.length, 'time')}: ` +
      `${errorWords(failures)}. ${excuse ?? suggestRemedy(mark.value, failures)}`,
    operations: firstAndLast(calls).map(({ invoke }) => invoke.index),
    window: [healed, time] as const,
    figures: [{ shape: 'lanes', title: 'Waiting for the system to recover', lanes } as const],
  };
  return { valid: excuse === undefined ? false : 'unknown', problem };
}

/** An instance of an application has not done again what it did before the faults, though its process lives. */
function explainLagging(mark: Marked<Wait>, history: History): Finding {
  const { time } = mark;
  const { healed, lags = [] } = mark.value;
  const [{ f, symptom }] = lags;
  const alike = lags.filter((lag) => lag.f === f && lag.symptom === symptom);
  const nodes = alike.map(({ node }) => node).sort();
  const calls = listCallsDuring(mark, history).filter(
    ({ invoke, completion }) =>
      invoke.f === f && completion?.type !== 'ok' && nodes.includes(completion?.node ?? ''),
  );
  const failures = calls.flatMap(({ completion }) => completion ?? []);
  const rates = alike.flatMap(({ rate }) => rate ?? []);
  const sum = (field: 'errors' | 'attempts'): number => rates.reduce((all, rate) => all + rate[field], 0);
  // An instance that fails only part of its calls has a rate of errors. That rate ignores refusals, and so does this.
  const errors = rates.length === 0 ? failures : failures.filter((end) => !isRefusal(end));
  const excuse = errors.length === 0 ? undefined : findExcuse(history, mark, errors, [f]);
  const count =
    rates.length === 0
      ? `Clients tried ${plural(failures.length, 'time')}`
      : `${sum('errors')} of the last ${sum('attempts')} ended in an error. The errors since the healing`;
  const tried = errors.length === 0 ? '' : ` ${count}: ${errorWords(errors)}.`;
  const onset = findOnset(errors, history, rates.at(0)?.attempts);
  const lag = `${formatList(nodes)} ${symptom} for ${spanWords(time - healed)}`;
  const marks = [{ from: healed, to: time, label: symptom, look: 'wrong' } as const];
  const lanes = nodes.map((node) => ({ name: node, node, marks }));
  const problem = {
    title: `${formatList(nodes)} did not recover`,
    kind: 'instance did not recover',
    origin: symptom,
    sentence: `${lag}, though all faults were healed.${tried}${onset}`,
    explanation:
      `Each instance must recover without a restart. From ${spanWords(healed)} on, no fault was active. ` +
      (excuse ?? suggestRemedy(mark.value, errors)),
    operations: firstAndLast(calls).map(({ invoke }) => invoke.index),
    window: [Math.max(0, healed - BEFORE_HEALING_NS), time] as const,
    nodes,
    figures: [{ shape: 'lanes', title: 'Waiting for the instances to recover', lanes } as const],
  };
  return { valid: excuse === undefined ? false : 'unknown', problem };
}

const LIST_IN_MAY_FAIL =
  "If the system is allowed to reject these operations for this long, list them in the workload's `mayFail`.";

function suggestRemedy({ isOwed }: Wait, failures: History): string {
  const more = isOwed && failures.some(isRefused) ? ` ${LIST_IN_MAY_FAIL}` : '';
  return `If the system needs more time, raise --recovery-limit.${more}`;
}

/** A reason why the system may not be at fault, with the remedy. */
function findExcuse(
  history: History,
  wait: Marked<Wait>,
  failures: History,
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
  if (areMost(failures, isClientBug)) return 'Fix the client first.';
  // Functions that worked until a fault must work again, even if the system now refuses them.
  if (wait.value.isOwed) return undefined;
  // An application may rightly refuse from some moment on, as a shop does that is sold out.
  const isRefusing = isApplicationRun(history) && areMost(failures, isRefusal);
  const mayBeRegularFailures = stuck.length > 0 && !areMost(failures, isError);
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
    waitsIn(history).length > 0 || (findUnhealthy(history) ?? findCompletedAudit(history)) !== undefined,
  check(history, { isExternal }): Verdict {
    const waits = waitsIn(history);
    const unhealthy = findUnhealthy(history);
    const audit = findCompletedAudit(history);
    const findings = unhealthy === undefined ? [] : [explainUnhealthy(unhealthy)];
    for (const wait of waits.filter(({ value }) => value.stuck !== undefined))
      findings.push(
        wait.value.lags === undefined ? explainStuck(wait, history) : explainLagging(wait, history),
      );
    if (audit !== undefined) findings.push(...explainAudit(audit, history));
    // Only a server's silent node is suspect. The run has waited for each instance of an application, and a node
    // program's final reads go to any node.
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
