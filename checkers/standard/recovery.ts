/**
 * Recovery: once all faults are healed, a system that has served must serve again, and all its nodes must come back.
 * The nemesis waits for that and records the outcome (harness/history/recovery.ts). This checker decides who is to
 * blame. Unlike `progress`, it needs nothing of a workload, and it leaves the system a generous time.
 */
import { UNCAUGHT, backgroundEntries, isApplicationRun } from '../../harness/history/external/background.ts';
import { type Checker, type Problem, type Verdict, worst } from '../../harness/history/checker.ts';
import type { Lane } from '../../harness/history/figure.ts';
import { type History, isClient, pairCalls } from '../../harness/history/operation.ts';
import {
  type Marked,
  RECOVERY,
  type Unhealthy,
  type Wait,
  unhealthyIn,
  waitsIn,
  isExitOf,
} from '../../harness/history/recovery.ts';
import { isError, isRefusal, isClientBug } from '../../harness/history/errors.ts';
import { faultSpans } from '../../harness/history/faults.ts';
import { formatList, plural, spanWords } from '../../harness/base/words.ts';
import { errorWords } from './errors.ts';
import { firstAndLast } from '../common/sketch.ts';

type Finding = {
  readonly valid: false | 'unknown';
  readonly problem: Problem & { readonly sentence: string };
};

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

function stillStuck({ time, value: { healed, stuck = [] } }: Marked<Wait>, history: History): Finding {
  const calls = pairCalls(history.filter((entry) => entry.time >= healed && entry.time <= time)).filter(
    ({ invoke, completion }) => completion?.type !== 'ok' && (stuck.length === 0 || stuck.includes(invoke.f)),
  );
  const ends = calls.flatMap(({ completion }) => completion ?? []);
  const what = stuck.length === 0 ? 'operation' : stuck.join(' and no ');
  const calm = faultSpans(history).length === 0 ? 'no fault was injected' : 'all faults were healed';
  const doubt = doubtOf(history, ends, stuck);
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
    sentence: `No ${what} succeeded for ${spanWords(time - healed)}, though ${calm}.`,
    explanation:
      `From ${spanWords(healed)} on, no fault was active. Clients tried ${plural(calls.length, 'time')}: ` +
      `${errorWords(ends)}. ${doubt ?? 'If the system needs more time, raise --recovery-limit.'}`,
    operations: firstAndLast(calls).map(({ invoke }) => invoke.index),
    window: [healed, time] as const,
    figures: [{ shape: 'lanes', title: 'Waiting for the system to recover', lanes } as const],
  };
  return { valid: doubt === undefined ? false : 'unknown', problem };
}

/** An instance of an application has not done again what it did before the faults, though its process lives. */
function stillLagging({ time, value: { healed, lags = [] } }: Marked<Wait>, history: History): Finding {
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
  const doubt = errors.length === 0 ? undefined : doubtOf(history, errors, [f]);
  const count =
    rates.length === 0
      ? `Clients tried ${plural(ends.length, 'time')}`
      : `${sum('errors')} of the last ${sum('attempts')} ended in an error. The errors since the healing`;
  const tried = errors.length === 0 ? '' : ` ${count}: ${errorWords(errors)}.`;
  const marks = [{ from: healed, to: time, label: symptom, look: 'wrong' } as const];
  const problem = {
    title: `${formatList(nodes)} did not recover`,
    kind: 'instance did not recover',
    origin: symptom,
    sentence: `${formatList(nodes)} ${symptom} for ${spanWords(time - healed)}, though all faults were healed.${tried}`,
    explanation:
      `Each instance must recover without a restart. From ${spanWords(healed)} on, no fault was active. ` +
      (doubt ?? 'If it needs more time, raise --recovery-limit.'),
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

/** A reason why the system may not be at fault, with the remedy. */
function doubtOf(history: History, ends: History, stuck: readonly string[]): string | undefined {
  if (!history.some((entry) => entry.type === 'ok' && isClient(entry)))
    return 'No operation has ever succeeded, so the client may have a bug.';
  if (2 * ends.filter(isClientBug).length > ends.length) return 'Fix the client first.';
  // An application may rightly refuse from some moment on, as a shop does that is sold out.
  const isRefused = isApplicationRun(history) && 2 * ends.filter(isRefusal).length > ends.length;
  if (!isRefused && (stuck.length === 0 || 2 * ends.filter(isError).length > ends.length)) return undefined;
  return "If the system is allowed to reject these operations for this long, list them in the workload's `mayFail`.";
}

/**
 * Fails if the system did not serve again, or if a node did not recover. `unknown` if the client or the workload may
 * be the reason. It does not apply to runs in which the nemesis never waited.
 */
export const recovery: Checker = {
  name: RECOVERY,
  prefixClosed: true,
  applies: (history) => waitsIn(history).length > 0 || findUnhealthy(history) !== undefined,
  check(history): Verdict {
    const [waits, unhealthy] = [waitsIn(history), findUnhealthy(history)];
    const findings = [
      ...(unhealthy === undefined ? [] : [stillDown(unhealthy)]),
      ...waits
        .filter(({ value }) => value.stuck !== undefined)
        .map((wait) => (wait.value.lags === undefined ? stillStuck : stillLagging)(wait, history)),
    ];
    const longest = waits.reduce((most, { time, value }) => Math.max(most, time - value.healed), 0);
    return {
      valid: worst(findings.map(({ valid }) => valid)),
      summary:
        findings.at(0)?.problem.sentence ??
        `With all faults healed, the slowest recovery took ${spanWords(longest)}.`,
      problems: findings.map(({ problem }) => problem),
      examined: { judged: waits.length, what: 'recoveries' },
    };
  },
};
