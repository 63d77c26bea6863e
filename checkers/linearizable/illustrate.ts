/**
 * Adds to a problem what only a report needs: the nodes, a figure, the state after each step of the longest order, and
 * the verdict of a second algorithm. The last two cost about as much as the verdict, so few problems get them.
 */
import type { Problem } from '../../harness/history/checker.ts';
import { callMark, processLanes, type Lane } from '../../harness/history/figure.ts';
import { callsAt, type Call, type History } from '../../harness/history/operation.ts';
import { show, subjectOf } from '../../harness/history/words.ts';
import { ModelError } from '../models/guard.ts';
import type { Calls } from './calls.ts';
import { Decider } from './decide.ts';
import { stateWords, type Diagnosis } from './diagnose.ts';
import { statesAlong } from './longest-order.ts';
import type { KeyResult } from './result.ts';
import type { SearchLimits } from './search.ts';
import { modelOfPart, type Part, type StartedModel } from './split.ts';
import { isFailure } from './trials.ts';

/** Steps for each attempt at a second opinion. Steps and not time, so that it is the same on every machine. */
const STEPS = { base: 200_000, aCall: 100 };
/** The first shares no search code with any other algorithm, but gives up sooner. */
const SECOND_ALGORITHMS = ['wgl', 'stream', 'frontier'] as const;

/** The sentence with the node that answered, and the operations on lanes. */
export function pictureOf(
  { key, diagnosis }: KeyResult,
  history: History,
): Pick<Problem, 'sentence' | 'figures'> {
  if (diagnosis === undefined) return {};
  const texts = new Map(diagnosis.shown.map(({ invoked, text }) => [invoked, text]));
  const calls = callsAt([...texts.keys()], history);
  const culprit = calls.find(({ invoke }) => invoke.index === diagnosis.culprit.invoked);
  if (culprit === undefined) return {};
  const lanes = processLanes(calls, (call) => callMark(call, call === culprit, texts.get(call.invoke.index)));
  const title = `The operations that show it${key === null ? '' : `, on key ${show(key)}`}`;
  return {
    sentence: `${subjectOf(culprit, diagnosis.subject)} ${diagnosis.predicate}.`,
    figures: [{ shape: 'lanes', title, lanes: [...lanes, ...valueLane(diagnosis, calls, culprit)] }],
  };
}

function valueLane({ inForce }: Diagnosis, calls: readonly Call[], culprit: Call): Lane[] {
  const since = calls.find(({ invoke }) => invoke.index === inForce?.since);
  if (inForce === undefined || since === undefined || culprit.completion === undefined) return [];
  const to = culprit.completion.time;
  const { invoke, completion } = since;
  const from =
    completion?.type === 'ok' && completion.time < to
      ? completion.time
      : Math.max(invoke.time, culprit.invoke.time);
  return [{ name: 'value', marks: [{ from, to, label: inForce.words, look: 'state' }] }];
}

/** Empty if the model makes a mistake here: the verdict stands without this evidence. */
export function proofOf(
  key: KeyResult,
  part: Part,
  model: StartedModel,
  limits: SearchLimits,
): Pick<Problem, 'linearization' | 'secondOpinion'> {
  try {
    const decider = new Decider(modelOfPart(model, part));
    return { ...walk(key, part.calls, decider), ...secondOpinion(key, part.calls, decider, limits) };
  } catch (error) {
    if (error instanceof ModelError) return {};
    throw error;
  }
}

function walk(
  { linearization: order, stuck }: KeyResult,
  calls: Calls,
  { machine }: Decider,
): Pick<Problem, 'linearization'> {
  if (stuck.length === 0) return {};
  const positions = new Map(Array.from(calls.columns.invoked, (index, call) => [index, call]));
  const states = statesAlong(
    calls,
    machine,
    order.flatMap((index) => positions.get(index) ?? []),
  );
  return {
    linearization: {
      order,
      states: states.map((state) => stateWords(machine, state)),
      stuck: stuck.map(({ invoked, why }) => ({ operation: invoked, why })),
    },
  };
}

/** Lets a search that did not give the verdict decide the failing prefix. */
function secondOpinion(
  { by, prefix }: KeyResult,
  all: Calls,
  decider: Decider,
  limits: SearchLimits,
): Pick<Problem, 'secondOpinion'> {
  const calls = prefix === null ? all : all.before(prefix.end + 1);
  const options = { ...limits, steps: STEPS.base + STEPS.aCall * calls.length, without: new Set<never>() };
  const others = SECOND_ALGORITHMS.filter((name) => !by.includes(name));
  for (const algorithm of others) {
    const found = decider.decide(calls, { ...options, algorithm });
    const fails = found.kind === 'search' ? isFailure(found) : undefined;
    if (fails !== undefined) return { secondOpinion: { algorithm, valid: !fails } };
  }
  return { secondOpinion: { algorithm: others[0], valid: 'unknown' } };
}
