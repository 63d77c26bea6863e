/**
 * Draws a flawed saga: the states of its steps over time, below the node that ran it. The ledgers tell which effects
 * there were, but have only logical clocks. A service can log `step`, with the `saga`, `step`, `kind` and `clock` of
 * an entry in its ledger, and so give the effect its node and time. Without that, the steps are shown as a table.
 */
import type { CheckContext, Problem } from '../../../harness/history/checker.ts';
import { callMark, type Figure, type Lane, type Mark } from '../../../harness/history/figure.ts';
import type { Call } from '../../../harness/history/operation.ts';
import { nodeOf } from '../../../harness/history/words.ts';
import type { Json } from '../../../harness/base/json.ts';
import { lastTimeOf } from '../../common/sketch.ts';
import type { Effect } from './evidence.ts';
import { PARTICIPLES, type Flaw, type Saga } from './legality.ts';
import { transactionsOf } from './plan.ts';
import { listLogged, type LoggedEntry } from '../../common/logs.ts';

/** The most steps that are drawn, and the most effects that are drawn for one step. */
const STEPS_MAX = 5;
const EFFECTS_MAX = 4;

export function groupStepEntries(logs: CheckContext['logs']): Map<Json, LoggedEntry[]> {
  return Map.groupBy(listLogged(logs, 'step'), ({ entry }) => entry['saga']);
}

const REQUEST_LABELS: Partial<Record<string, string>> = { ok: 'answers "done"', fail: 'answers "failed"' };

/** The client's request, on the lane of the node that ran the saga. */
export function requestLane(call: Call, isWrong = false): Lane {
  const node = nodeOf(call);
  const label = REQUEST_LABELS[call.completion?.type ?? 'info'] ?? 'sent, no response';
  const marks = [{ ...callMark(call, isWrong), label }];
  return node === undefined
    ? { name: 'orchestrator', marks }
    : { name: `${node}, runs the saga`, node, marks };
}

/** The steps involved in the flaw, and other steps with effects, in the order of the plan. */
function stepsShown({ plan, effects }: Saga, { wrong, absent }: Flaw): string[] {
  const blamed = [...wrong.map(({ step }) => step), ...(absent === undefined ? [] : [absent])];
  const order = transactionsOf(plan).map(({ step }) => step);
  return [...new Set([...blamed, ...effects.keys()])]
    .slice(0, STEPS_MAX)
    .sort((a, b) => order.indexOf(a) - order.indexOf(b));
}

/** A crash can undo an entry after it was logged, so the last matching line is the one in the ledger. */
export function lineOf(
  { step, kind, clock }: Effect,
  lines: readonly LoggedEntry[],
): LoggedEntry | undefined {
  return lines.findLast(
    ({ entry }) => entry['step'] === step && entry['kind'] === kind && entry['clock'] === clock,
  );
}

function stepLane(saga: Saga, flaw: Flaw, step: string, lines: readonly LoggedEntry[]): Lane {
  const stepEntries = lines.filter(({ entry }) => entry['step'] === step);
  const timed = (saga.effects.get(step) ?? []).flatMap((effect) => {
    const line = lineOf(effect, stepEntries);
    return line === undefined ? [] : [{ effect, time: line.entry.time }];
  });
  const marks = timed.slice(0, EFFECTS_MAX).map(({ effect, time }, at): Mark => ({
    from: { logged: time },
    // A clock can be set back.
    to: at + 1 < timed.length ? { logged: Math.max(time, timed[at + 1].time) } : 'open',
    label: PARTICIPLES[effect.kind],
    look: flaw.wrong.includes(effect) ? 'wrong' : 'state',
  }));
  const refusal = stepEntries.find(({ entry }) => entry['kind'] === 'refused');
  if (refusal !== undefined)
    marks.unshift({ from: { logged: refusal.entry.time }, label: 'refused', look: 'refused' });
  if (step === flaw.absent)
    marks.push({ from: lastTimeOf(saga.call), to: 'open', label: 'never done', look: 'wrong' });
  const node = stepEntries.at(0)?.node;
  return node === undefined ? { name: step, marks } : { name: `${node}, ${step}`, node, marks };
}

function ledgerTable(saga: Saga, flaw: Flaw, title: string): Figure {
  const rows = stepsShown(saga, flaw).map((step) => {
    const effects = saga.effects.get(step) ?? [];
    const words = effects.map(({ kind, clock }) => `${PARTICIPLES[kind]} (${clock})`).join(', ');
    if (step === flaw.absent) return [step, { wrong: 'never done' }];
    return [step, effects.some((effect) => flaw.wrong.includes(effect)) ? { wrong: words } : words];
  });
  return { shape: 'table', title, columns: ['step', 'in the ledger (logical time)'], rows };
}

export function drawSaga(
  saga: Saga,
  flaw: Flaw,
  lines: readonly LoggedEntry[] = [],
): Pick<Problem, 'nodes' | 'figures'> {
  const title = `The steps of saga "${saga.id}"`;
  const request = requestLane(saga.call, flaw.kind === 'reported wrongly');
  const blamed = [request.node, ...flaw.wrong.map((effect) => lineOf(effect, lines)?.node)];
  const nodes = [...new Set(blamed.filter((node) => node !== undefined))];
  const areAllLogged = [...saga.effects.values()]
    .flat()
    .every((effect) => lineOf(effect, lines) !== undefined);
  if (!areAllLogged) {
    const requestFigure: Figure = { shape: 'lanes', title: 'The request', lanes: [request] };
    return { nodes, figures: [ledgerTable(saga, flaw, title), requestFigure] };
  }
  const steps = stepsShown(saga, flaw).map((step) => stepLane(saga, flaw, step, lines));
  return { nodes, figures: [{ shape: 'lanes', title, lanes: [request, ...steps] }] };
}
