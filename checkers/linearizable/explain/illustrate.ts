/**
 * Adds to a problem what only a report needs: the nodes, a figure, the state after each step of the longest order, and
 * the verdict of a second algorithm. The last two can cost more than the verdict, so few problems get them.
 */
import type { Problem } from '../../../harness/history/checker.ts';
import { callMark, processLanes, type Lane } from '../../../harness/history/figure.ts';
import { callsAt, type Call, type History } from '../../../harness/history/operation.ts';
import { nodeOf, show, subjectOf } from '../../../harness/history/words.ts';
import { ModelError } from '../../models/guard.ts';
import type { Calls } from '../calls.ts';
import { Decider } from '../decide.ts';
import { formatDiagnosis, type Diagnosis } from './diagnose.ts';
import { stateWords } from './failure.ts';
import { longestOrder, statesAlong, type LongestOrder } from './longest-order.ts';
import type { KeyResult } from '../result.ts';
import type { SearchLimits } from '../search.ts';
import { modelOfPart, type Part, type StartedModel } from '../split.ts';
import { isFailure, Trials } from './trials.ts';
import { plural } from '../../../harness/base/words.ts';
import { callAt } from '../../common/blame.ts';

type Order = Pick<LongestOrder, 'order' | 'stuck'>;

/** Limits in steps and not in time, so that the evidence is the same on every machine. */
const BASE_STEPS = 500_000;
const SECOND_OPINION_STEPS_PER_CALL = 100;
const ORDER_STEPS_PER_CALL = 400;
/** Algorithms for a second opinion. `wgl` shares no search code with the others, but is too slow for long histories. */
const SECOND_ALGORITHMS = ['wgl', 'stream', 'frontier'] as const;

/**
 * Calls a write lost only if the node that acknowledged it, or a majority of the nodes, has missed it. A run may stop
 * while only a deposed leader or a lagging replica has been read.
 */
export function confirmLoss(key: KeyResult, history: History): KeyResult {
  if (key.diagnosis === undefined) return key;
  const { missedAgain, ...withoutLoss } = key.diagnosis;
  const { culprit, missed } = withoutLoss;
  if (missedAgain === undefined || missed === undefined) return key;
  const readers = new Set(callsAt([culprit.invoked, ...missedAgain], history).map(nodeOf));
  if (readers.has(nodeOf(callAt(missed, history)))) return key;
  const nodes = new Set<string>();
  for (const { node } of history) if (node !== undefined) nodes.add(node);
  const isMissedByMajority = 2 * readers.size > nodes.size;
  return isMissedByMajority ? key : { ...key, diagnosis: withoutLoss };
}

/** The diagnosis as a sentence that names the node that answered, and as a figure with a lane for each process. */
export function pictureOf(
  { key, core, diagnosis }: KeyResult,
  history: History,
): Pick<Problem, 'sentence' | 'figures'> {
  if (diagnosis === undefined) return {};
  const texts = new Map(diagnosis.shown.map(({ invoked, text }) => [invoked, text]));
  const calls = callsAt([...texts.keys()], history);
  const culprit = calls.find(({ invoke }) => invoke.index === diagnosis.culprit.invoked);
  if (culprit === undefined) return {};
  const lanes = processLanes(calls, (call) => callMark(call, call === culprit, texts.get(call.invoke.index)));
  const { hidden = 0 } = diagnosis;
  const showsWholeCore = core.every(({ invoked }) => texts.has(invoked));
  const title =
    `${showsWholeCore ? 'The' : 'Some of the'} operations that show the violation` +
    (key === null ? '' : `, on key ${show(key)}`) +
    (hidden === 0 ? '' : ` (not shown: ${plural(hidden, 'other update')} in this period)`);
  return {
    sentence: formatDiagnosis(subjectOf(culprit, diagnosis.subject), diagnosis),
    figures: [{ shape: 'lanes', title, lanes: [...lanes, ...valueLane(diagnosis, calls, culprit)] }],
  };
}

/** A lane that shows the value which the culprit should have seen, from the call that established it. */
function valueLane({ inForce }: Diagnosis, calls: readonly Call[], culprit: Call): Lane[] {
  const since = calls.find(({ invoke }) => invoke.index === inForce?.since);
  if (inForce === undefined || since === undefined || culprit.completion === undefined) return [];
  const to = culprit.completion.time;
  const { invoke, completion } = since;
  // A crashed or slow call has no known moment of effect, so the value is drawn from when both calls had begun.
  const from =
    completion?.type === 'ok' && completion.time < to
      ? completion.time
      : Math.max(invoke.time, culprit.invoke.time);
  return [{ name: 'value', marks: [{ from, to, label: inForce.words, look: 'state' }] }];
}

/** The longest order with its states, and a second opinion. Empty if the model fails here; the verdict stands. */
export function buildProof(
  key: KeyResult,
  part: Part,
  model: StartedModel,
  limits: SearchLimits,
): Pick<Problem, 'linearization' | 'secondOpinion'> {
  try {
    const decider = new Decider(modelOfPart(model, part));
    const { calls } = part;
    return { ...orderWithStates(key, calls, decider, limits), ...secondOpinion(key, calls, decider, limits) };
  } catch (error) {
    if (error instanceof ModelError) return {};
    throw error;
  }
}

/** The order that leads up to the culprit. Empty if none was found: a shorter order would blame the wrong operation. */
function orderWithStates(
  key: KeyResult,
  calls: Calls,
  decider: Decider,
  limits: SearchLimits,
): Pick<Problem, 'linearization'> {
  const { invoked } = calls.columns;
  const culprit = invoked.indexOf(key.diagnosis?.culprit.invoked ?? -1);
  const reaches = ({ stuck }: Order): boolean => stuck.some(({ call }) => call === culprit);
  const explained = orderIn(key, calls);
  const found = reaches(explained) ? explained : orderUpTo(culprit, calls, decider, limits);
  if (!reaches(found)) return {};
  const { machine } = decider;
  return {
    linearization: {
      order: found.order.map((call) => invoked[call]),
      states: statesAlong(calls, machine, found.order).map((state) => stateWords(machine, state)),
      stuck: found.stuck.map(({ call, why }) => {
        const label = key.diagnosis?.labels?.[invoked[call]];
        return { operation: invoked[call], why: label === undefined ? why : `${label} is ${why}` };
      }),
    },
  };
}

/** The order that the explanation found, with indices of the history translated to positions of calls. */
function orderIn({ linearization, stuck }: KeyResult, { columns: { invoked } }: Calls): Order {
  const positions = new Map(Array.from(invoked, (index, call) => [index, call]));
  return {
    order: linearization.flatMap((index) => positions.get(index) ?? []),
    stuck: stuck.map((operation) => ({ call: invoked.indexOf(operation.invoked), why: operation.why })),
  };
}

/** Searches again with a larger budget, because an explanation has too few steps to order a long history. */
function orderUpTo(last: number, calls: Calls, decider: Decider, limits: SearchLimits): Order {
  const largerLimits = { ...limits, steps: BASE_STEPS + ORDER_STEPS_PER_CALL * calls.length };
  const before = new Trials(calls, decider, largerLimits).decide(calls.before(calls.columns.returned[last]));
  return longestOrder(calls, decider, { last, before }, largerLimits);
}

/** Checks the failing prefix with a search other than the one that gave the verdict. */
function secondOpinion(
  { by, prefix }: KeyResult,
  allCalls: Calls,
  decider: Decider,
  limits: SearchLimits,
): Pick<Problem, 'secondOpinion'> {
  const calls = prefix === null ? allCalls : allCalls.before(prefix.end + 1);
  const otherAlgorithms = SECOND_ALGORITHMS.filter((name) => !by.includes(name));
  for (const algorithm of otherAlgorithms) {
    const steps = BASE_STEPS + (algorithm === 'wgl' ? 0 : SECOND_OPINION_STEPS_PER_CALL * calls.length);
    const found = decider.decide(calls, { ...limits, steps, algorithm, without: new Set() });
    const fails = found.kind === 'search' ? isFailure(found) : undefined;
    if (fails !== undefined) return { secondOpinion: { algorithm, valid: !fails } };
  }
  return { secondOpinion: { algorithm: otherAlgorithms[0], valid: 'unknown' } };
}
