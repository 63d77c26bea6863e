/** Describes a shrunk failure for the report: its problem, its operations, and what each fault interrupted. */
import { defined } from '../../base/json.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Problem } from '../../history/checker.ts';
import type { SavedStatement } from '../../history/external/statement.ts';
import { callsAt, pairCalls, toHistory } from '../../history/operation.ts';
import { attributeStatements } from '../../run/checks/evidence/attribute.ts';
import { withStatements } from '../../run/checks/evidence/statements.ts';
import { addCodeLocations } from '../../run/checks/places.ts';
import type { Testbed } from '../../run/testbed.ts';
import type { Need, NodeEvent } from '../../store/diagnosis.ts';
import {
  type CheckResult,
  type Diagnosis,
  type FaultRecord,
  findDecidingCheck,
} from '../../store/results.ts';
import { findDiagnostics } from './diagnostics.ts';
import type { Entry, EventLog } from './events.ts';
import type { WrongRead } from './future.ts';
import type { Judgement, SimulatedRun } from './simulate.ts';

export interface Witnessed {
  /** The part of the diagnosis that describes the shrunk run itself. */
  readonly small: Omit<Diagnosis, 'needs' | 'certain'>;
  /** Each fault of the run, in the form in which a report lists a fault that the failure needs. */
  readonly faults: readonly Need[];
  /** The turns after the start of the test in which a node handled something. One of them may decide the failure. */
  readonly turns: readonly (Pick<NodeEvent, 'what'> & { readonly number: number })[];
  readonly wrongRead: WrongRead | undefined;
  readonly hasOnlyStalls: boolean;
}

/** A report shows up to this many operations. Of a longer run, it shows only the operations that the problem cites. */
const SHOWN_CALLS_MAX = 30;
const READ_FUNCTIONS = ['read', 'get'];

export async function witnessRun(
  run: SimulatedRun,
  judgement: Judgement,
  log: EventLog,
  testbed: Testbed,
): Promise<Witnessed | undefined> {
  const { scenario, history, faults, startedMs, startedNs } = run;
  const failure = findDecidingCheck(judgement, false);
  const check = judgement.checks.find(({ checker }) => checker === failure?.kind);
  if (check === undefined || check.problems.length === 0) return undefined;
  const problem = await locateFirstProblem(check, testbed);

  const calls = pairCalls(history);
  const culpritIndexes = problem.culprit === undefined ? [] : [problem.culprit];
  const citedIndexes = [...(problem.operations ?? []), ...culpritIndexes];
  const shownCalls = calls.length <= SHOWN_CALLS_MAX ? calls : callsAt(citedIndexes, history);
  const culprit = callsAt(culpritIndexes, history).at(0)?.invoke;
  const isCulpritRead = culprit !== undefined && READ_FUNCTIONS.includes(culprit.f);
  return {
    small: {
      operations: calls.length,
      nodes: scenario.nodes.length,
      concurrency: scenario.concurrency,
      checker: check.checker,
      problem: withSimulatedStatements(problem, orderStatements(log, run), run),
      history: toHistory(shownCalls),
      faults: faults.map((fault) => withActualStart(fault, run, log)),
      startedMs,
    },
    faults: faults.map((fault, index) => ({ fault: index, ...describeInterruption(fault, run, log) })),
    turns: [...log.byTurn]
      .filter(([, { time }]) => time > startedNs)
      .map(([number, { what }]) => ({ number, what })),
    wrongRead: isCulpritRead ? { f: culprit.f, time: startedNs + culprit.time } : undefined,
    hasOnlyStalls: findDiagnostics(testbed).hasOnlyStalls,
  };
}

async function locateFirstProblem(check: CheckResult, { target, modules }: Testbed): Promise<Problem> {
  // A run in memory has no real start time. Its code was loaded after this process began, so that time is used instead.
  const plan = { started: new Date(performance.timeOrigin).toISOString() };
  const [locatedCheck] = await addCodeLocations([check], { target, ...modules, plan });
  const { linearization: _linearization, unlisted: _unlisted, ...problem } = locatedCheck.problems[0];
  return problem;
}

/** Adds the database statements that explain a problem. A stored run would read them from its directory. */
export function withSimulatedStatements(
  problem: Problem,
  statements: readonly SavedStatement[],
  run: SimulatedRun,
): Problem {
  const violated = run.facts.flatMap((facts) => facts.violated ?? []);
  return withStatements(problem, { ...run, statements: attributeStatements(statements, run), violated });
}

/**
 * Sorts an application's database statements by time. Statements with equal times, which are common in a shrunk run,
 * keep the order in which the database received them. A statement that never reached the database comes last in a tie.
 */
function orderStatements(log: EventLog, { startedMs, startedNs }: SimulatedRun): SavedStatement[] {
  const eventsByText = Map.groupBy(log.byTurn.values(), ({ content }) => content);
  const findArrivalTurn = ({ text, from, atMs }: SavedStatement): number => {
    const forwardedNs = startedNs + (atMs - startedMs) * NANOS_PER_MS;
    const arrival = eventsByText.get(text)?.find((event) => event.from === from && event.time >= forwardedNs);
    return arrival?.turns[0] ?? Number.MAX_SAFE_INTEGER;
  };
  // Statements that a connection sends together arrive in one event. Such a batch stays together, in its own order.
  const batches = Map.groupBy(log.statements, ({ to, connection, atMs }) => `${to} ${connection} ${atMs}`);
  return [...batches.values()]
    .sort(([a], [b]) => a.atMs - b.atMs || findArrivalTurn(a) - findArrivalTurn(b))
    .flat();
}

/**
 * A fault of the family `steps` (nemesis/application/steps.ts) is armed at its start, but kills or pauses the instance
 * only when the instance reaches a certain point. The report gives the time of that kill or pause.
 */
function withActualStart(fault: FaultRecord, { startedNs }: SimulatedRun, log: EventLog): FaultRecord {
  const { family, nodes, start, effect, confirmed } = fault;
  const hasStoppedNode = effect?.stops === true && confirmed;
  if (family !== 'steps' || !hasStoppedNode) return fault;
  const stop = log.stops.find(({ node, time }) => node === nodes[0] && time >= startedNs + start);
  return stop === undefined ? fault : { ...fault, start: stop.time - startedNs };
}

/** For a kill or pause: what the node sent just before and after it (`between`), and the writes that it `lost`. */
function describeInterruption(
  { nodes, start, end = Infinity, effect }: FaultRecord,
  { startedNs }: SimulatedRun,
  log: EventLog,
): { between?: [string, string]; lost?: string[] } {
  if (effect?.stops !== true) return {};
  const stops = log.stops.filter(({ node, time }) => nodes.includes(node) && time >= startedNs + start);
  const between = nodes.length === 1 && stops.length > 0 ? findOutputsAround(stops[0], log) : undefined;
  const crashes = effect.by === 'pause' ? [] : stops.filter(({ time }) => time <= startedNs + end);
  const lost = [...new Set(crashes.flatMap((crash) => crash.lost ?? []))];
  return { ...defined({ between }), ...(lost.length > 0 && { lost }) };
}

function findOutputsAround(stop: Entry<'life'>, log: EventLog): [string, string] | undefined {
  if (stop.change === 'down' && !log.describesRestarts) return undefined;
  const outputs = log.outputs.filter(({ node }) => node === stop.node);
  const before = outputs.findLast(({ time }) => time <= stop.time);
  const after = outputs.find(({ time }) => time > stop.time);
  return before && after && [before.description, after.description];
}
