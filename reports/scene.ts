/**
 * The scene of a problem: its calls, nodes, time and figures. A checker need not name them all. So each part has a
 * default, and every problem gets a picture and a cause.
 */
import type { Problem } from '../harness/history/checker.ts';
import { type Exchange, findExchanges, findResponder } from '../harness/history/external/exchange.ts';
import {
  callMark,
  listFigureMoments,
  processLanes,
  type Figure,
  type Moment,
} from '../harness/history/figure.ts';
import { callsAt, pairCalls, type Call } from '../harness/history/operation.ts';
import { callWords, nodeOf, showKey } from '../harness/history/words.ts';
import { canonical, type Json } from '../harness/base/json.ts';
import type { RunRecord } from '../harness/store/reporter.ts';
import { NANOS_PER_MS } from '../harness/base/time.ts';
import { listKeys } from './html/page/keys.ts';

/** Nanoseconds since the start of the test. */
export type Period = readonly [from: number, to: number];

export interface Scene {
  /** In order of invocation. */
  readonly calls: readonly Call[];
  readonly culprit: Call | undefined;
  /** What the culprit has sent and received. Undefined if the run has not kept that. */
  readonly exchanges?: readonly Exchange[] | undefined;
  /** The nodes that have really responded, by invocation, where the history names another node. */
  readonly responders?: ReadonlyMap<number, string>;
  /** The write that the culprit missed. */
  readonly missed?: Call | undefined;
  readonly labels?: Problem['labels'];
  readonly key: Json | undefined;
  readonly nodes: readonly string[];
  /** When the problem arose. Only what happened by its end can be a cause. */
  readonly period: Period | undefined;
  /** Present if the problem is a state that began then, such as an outage: how long it lasted. */
  readonly lasted?: Period | undefined;
  readonly figures: readonly Figure[];
  readonly remark?: string | undefined;
}

type Run = Pick<RunRecord, 'plan' | 'history' | 'exchanges'> & {
  readonly results: Pick<RunRecord['results'], 'startedMs' | 'diagnosis'>;
};

const DRAWN_MAX = 5;

export function buildScene(problem: Problem, run: Run): Scene {
  const { operations = [], culprit: culpritIndex, window = [], labels } = problem;
  const calls = callsAt(culpritIndex === undefined ? operations : [...operations, culpritIndex], run.history);
  const isCulprit = ({ invoke, completion = invoke }: Call): boolean =>
    invoke.index === culpritIndex || completion.index === culpritIndex;
  const culprit = calls.find(isCulprit);
  const figures =
    problem.figures ??
    drawDefaultFigure([...listContext(problem, calls, culprit, run), ...calls], culprit, labels);
  const moments = [...window, ...figures.slice(0, 1).flatMap(listFigureMoments)];
  // A figure may extend past the wrong answer, but later events cannot have caused that answer.
  const end = Math.max(culprit?.completion?.time ?? window.at(1) ?? Infinity, ...window);
  const times = moments.map((moment) => Math.min(end, toTestTime(moment, run)));
  const keys = new Set(calls.flatMap(({ invoke }) => listKeys(invoke)).map(canonical));
  const missed = problem.missed === undefined ? undefined : callsAt([problem.missed], run.history).at(0);
  const responders = mapResponders(missed === undefined ? calls : [...calls, missed], run);
  const servingNodes = (culprit === undefined ? calls.slice(-DRAWN_MAX) : [culprit]).flatMap(
    (call) => findServingNode(call, { responders }) ?? [],
  );
  return {
    calls,
    culprit,
    exchanges: culprit && findExchanges(run.exchanges, culprit.invoke.index)?.exchanges,
    responders,
    missed,
    labels,
    key: problem.key ?? (keys.size === 1 ? listKeys(calls[0].invoke).at(0) : undefined),
    nodes: problem.nodes ?? [...new Set(servingNodes)],
    period: enclosingPeriod(times) ?? enclosingPeriod(listCallTimes(calls)),
    lasted: culprit === undefined ? findLastingState(figures.at(0), window.at(1)) : undefined,
    figures: problem.statements === undefined ? figures : [...figures, problem.statements],
    remark: problem.remark,
  };
}

/** A shrunk run has only operations that the failure needs. If they are few, the figure also shows the earlier ones. */
function listContext(problem: Problem, calls: readonly Call[], culprit: Call | undefined, run: Run): Call[] {
  const { diagnosis } = run.results;
  if (diagnosis === undefined || culprit === undefined) return [];
  if (diagnosis.operations > DRAWN_MAX || diagnosis.problem.culprit !== problem.culprit) return [];
  return pairCalls(run.history).filter(
    ({ invoke }) => invoke.index < culprit.invoke.index && !calls.some((call) => call.invoke === invoke),
  );
}

/** The period of the figure's wrong bars, if the first of them begins where the problem's window ends. */
function findLastingState(figure: Figure | undefined, windowEnd: Moment | undefined): Period | undefined {
  const marks = figure?.shape === 'lanes' ? figure.lanes.flatMap((lane) => lane.marks) : [];
  const ends = marks.flatMap(({ look, from, to }) => (look === 'wrong' ? [from, to] : []));
  const period = enclosingPeriod(ends.filter((end) => typeof end === 'number'));
  return period !== undefined && period[0] === windowEnd && period[1] > period[0] ? period : undefined;
}

/** A client may follow a redirect or route to a leader, and the history then names the node that it was given. */
function mapResponders(calls: readonly Call[], { exchanges }: Run): Map<number, string> {
  const responders = new Map<number, string>();
  if (exchanges === undefined) return responders;
  for (const call of calls) {
    const responder = findResponder(findExchanges(exchanges, call.invoke.index)?.exchanges ?? []);
    if (responder !== undefined && responder !== nodeOf(call)) responders.set(call.invoke.index, responder);
  }
  return responders;
}

export function findServingNode(call: Call, { responders }: Pick<Scene, 'responders'>): string | undefined {
  return responders?.get(call.invoke.index) ?? nodeOf(call);
}

/** `n2`, or `n2→n1` if the client of n2 got its response from n1. */
export function labelNode(call: Call, scene: Pick<Scene, 'responders'>): string {
  return [...new Set([nodeOf(call), findServingNode(call, scene)])].filter(Boolean).join('→');
}

/** The keys as the user knows them, which for a transaction are those of its steps. */
export function labelKeys({ invoke }: Call): string {
  return listKeys(invoke).map(showKey).join(', ');
}

export function labelCall(call: Call, labels: Problem['labels']): string {
  return labels?.[call.invoke.index] ?? callWords(call);
}

export function toTestTime(moment: Moment, { plan, results }: Pick<Run, 'plan' | 'results'>): number {
  if (typeof moment === 'number') return moment;
  return (moment.logged - (results.startedMs ?? Date.parse(plan.started))) * NANOS_PER_MS;
}

export function listCallTimes(calls: readonly Call[]): number[] {
  return calls.flatMap(({ invoke, completion }) => [invoke.time, completion?.time ?? invoke.time]);
}

export function enclosingPeriod(times: readonly number[]): Period | undefined {
  if (times.length === 0) return undefined;
  // No Math.min(...times): a problem may name more operations than a function call can have arguments.
  return [times.reduce((a, b) => Math.min(a, b)), times.reduce((a, b) => Math.max(a, b))];
}

/** The default figure. It shows the culprit and the last calls, because they contradict the earlier ones. */
function drawDefaultFigure(
  calls: readonly Call[],
  culprit: Call | undefined,
  labels: Problem['labels'],
): Figure[] {
  if (calls.length === 0) return [];
  const others = calls.filter((call) => call !== culprit);
  const few = (culprit === undefined ? others : [...others, culprit]).slice(-DRAWN_MAX);
  const title =
    few.length < calls.length ? `${few.length} of the ${calls.length} operations` : 'The operations';
  const lanes = processLanes(few, (call) => callMark(call, call === culprit, labelCall(call, labels)));
  return [{ shape: 'lanes', title: `${title} that show the problem`, lanes }];
}
