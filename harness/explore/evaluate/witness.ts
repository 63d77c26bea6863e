/** The two runs that describe a small failure: one tells the whole run, and the other one event with its code. */
import { defined } from '../../base/json.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Problem } from '../../history/checker.ts';
import type { CodePlace } from '../../history/code-place.ts';
import { callsAt, pairCalls } from '../../history/operation.ts';
import type { SavedStatement } from '../../history/external/statement.ts';
import { placeAt } from '../../platform/read-place.ts';
import { addCodeLocations } from '../../run/checks/places.ts';
import { attributeStatements } from '../../run/checks/evidence/attribute.ts';
import { withStatements } from '../../run/checks/evidence/statements.ts';
import type { Need, NodeEvent, Sighting } from '../../store/diagnosis.ts';
import { findDecidingCheck, type Diagnosis, type FaultRecord } from '../../store/results.ts';
import { simulate, type Judgement, type SimulateOptions, type SimulatedRun } from './simulate.ts';
import type { Testbed } from '../../run/testbed.ts';
import { findDiagnostics } from './diagnostics.ts';
import type { EventLog, Handled } from './events.ts';
import type { WrongRead } from './future.ts';
import { CallCounter } from './handlers.ts';

export interface Witnessed {
  readonly small: Omit<Diagnosis, 'needs' | 'certain'>;
  /** Each of the run's faults, as a report would tell it if it were needed. */
  readonly faults: readonly Need[];
  /** The events of the simulated world in which a node program ran, after the start of the test. */
  readonly turns: readonly (Pick<NodeEvent, 'what'> & { readonly number: number })[];
  readonly wrongRead: WrongRead | undefined;
  readonly hasOnlyStalls: boolean;
}

/** A longer run keeps only the operations that its problem names. */
const CALLS_MAX = 30;
const EARLIER_MAX = 3;
/** Reading the counters takes milliseconds, and a handler may wait for the disk any number of times. */
const TURNS_MAX = 40;
const READS = ['read', 'get'];

/** Undefined if no check names a problem. */
export async function witnessRun(
  run: SimulatedRun,
  judgement: Judgement,
  log: EventLog,
  testbed: Testbed,
): Promise<Witnessed | undefined> {
  const { target, modules } = testbed;
  const { scenario, history, faults, startedMs, startedNs } = run;
  const check = judgement.checks.find(({ checker }) => checker === findDecidingCheck(judgement, false)?.kind);
  if (check === undefined || check.problems.length === 0) return undefined;
  const plan = { started: new Date(performance.timeOrigin).toISOString() };
  const [placed] = await addCodeLocations([check], { target, ...modules, plan });
  const { linearization: _walk, unlisted: _unlisted, ...problem } = placed.problems[0];
  const all = pairCalls(history);
  const culprit = problem.culprit === undefined ? [] : [problem.culprit];
  const named = [...(problem.operations ?? []), ...culprit];
  const calls = all.length <= CALLS_MAX ? all : callsAt(named, history);
  const entries = calls.flatMap(({ invoke, completion }) => (completion ? [invoke, completion] : [invoke]));
  const wrong = callsAt(culprit, history).at(0);
  const read = wrong && READS.includes(wrong.invoke.f) ? wrong.invoke : undefined;
  return {
    small: {
      operations: all.length,
      nodes: scenario.nodes.length,
      concurrency: scenario.concurrency,
      checker: check.checker,
      problem: withSimulatedStatements(problem, orderStatements(log, run), run),
      history: entries.sort((a, b) => a.index - b.index),
      faults: faults.map((fault) => withTrueStart(fault, run, log)),
      startedMs,
    },
    faults: faults.map((fault, place) => ({
      fault: place,
      ...defined({ between: between(fault, run, log), lost: listLost(fault, run, log) }),
    })),
    turns: [...log.byTurn]
      .filter(([, { time }]) => time > startedNs)
      .map(([number, { what }]) => ({ number, what })),
    wrongRead: read && { f: read.f, time: startedNs + read.time },
    hasOnlyStalls: (await findDiagnostics(testbed, scenario)).hasOnlyStalls,
  };
}

/** The problem as a run with a directory would have it. */
export function withSimulatedStatements(
  problem: Problem,
  statements: readonly SavedStatement[],
  run: SimulatedRun,
): Problem {
  const violated = run.facts.flatMap((facts) => facts.violated ?? []);
  return withStatements(problem, { ...run, statements: attributeStatements(statements, run), violated });
}

/** A shrunk run has statements in the same nanosecond, and only its events tell which of them ran first. */
function orderStatements(log: EventLog, { startedMs, startedNs }: SimulatedRun): SavedStatement[] {
  const events = Map.groupBy(log.byTurn.values(), ({ content }) => content);
  const findTurn = ({ text, from, atMs }: SavedStatement): number => {
    const forwardedNs = startedNs + (atMs - startedMs) * NANOS_PER_MS;
    const event = events.get(text)?.find((one) => one.from === from && one.time >= forwardedNs);
    return event?.turns[0] ?? Number.MAX_SAFE_INTEGER;
  };
  // Statements that travel together have one event, so each connection keeps its own order.
  const batches = Map.groupBy(log.statements, ({ to, connection, atMs }) => `${to} ${connection} ${atMs}`);
  return [...batches.values()].sort(([a], [b]) => a.atMs - b.atMs || findTurn(a) - findTurn(b)).flat();
}

/** A kill or a pause at a step comes only when the instance reaches one. */
function withTrueStart(fault: FaultRecord, { startedNs }: SimulatedRun, log: EventLog): FaultRecord {
  const { family, nodes, start, effect, confirmed } = fault;
  const isLate = family === 'steps' && effect?.stops === true && confirmed;
  const stop = isLate ? log.findStop(nodes[0], startedNs + start) : undefined;
  return stop === undefined ? fault : { ...fault, start: stop.time - startedNs };
}

function between(
  { nodes, start, effect }: FaultRecord,
  { startedNs }: SimulatedRun,
  log: EventLog,
): [string, string] | undefined {
  return effect?.stops === true && nodes.length === 1
    ? log.aroundStop(nodes[0], startedNs + start)
    : undefined;
}

function listLost(
  { nodes, start, end = Infinity, effect }: FaultRecord,
  { startedNs }: SimulatedRun,
  log: EventLog,
): string[] | undefined {
  const kills = effect?.stops === true && effect.by !== 'pause';
  const lost = kills ? log.listLost(nodes, startedNs + start, startedNs + end) : [];
  return lost.length === 0 ? undefined : lost;
}

/** Runs the scenario once more, to see the code of the event that has this turn. */
export async function witnessEvent(
  { scenario, startedNs, checksum }: SimulatedRun,
  turn: number,
  log: EventLog,
  testbed: Testbed,
  started: SimulateOptions['started'],
): Promise<Sighting | undefined> {
  const event = log.byTurn.get(turn);
  if (event === undefined) return undefined;
  const earlier = listCauses(event.cause, log).reverse();
  const counted = [event, ...earlier].flatMap((one) => [one, ...listSenders(one, log)]);
  const counter = new CallCounter([turn, ...counted.flatMap(({ turns }) => turns.slice(0, TURNS_MAX))]);
  const again = await simulate(scenario, testbed, { journal: counter, started }).finally(() =>
    counter.stop(),
  );
  if (again.checksum !== checksum) return undefined;
  const all = [...new Set(log.byTurn.values())];
  const codeOf = (one: Handled): CodePlace[] => {
    // Timers have no type.
    const alike = all.filter(({ what, name }) => what !== 'timer' && what === one.what && name === one.name);
    return counter.codeOf(one, alike.length);
  };
  const findSender = (one: Handled): Handled | undefined =>
    listSenders(one, log).find((sender) => codeOf(sender).length > 0);
  const describe = (one: Handled): NodeEvent => {
    const { turns: _turns, cause: _cause, sent, time, ...about } = one;
    const code = sent?.frame ? [placeAt(sent.frame, performance.timeOrigin)] : codeOf(findSender(one) ?? one);
    return { ...about, time: time - startedNs, code };
  };
  const countTied = ({ node, time }: Pick<Handled, 'node' | 'time'>, own: Handled | undefined): number =>
    Math.max(
      0,
      all.filter((one) => one.node === node && one.time === time).findIndex((one) => one === own),
    );
  const sender = findSender(event);
  const sent = sender === undefined ? event.sent : { ...sender, cause: sender };
  const line = event.sent?.frame?.line;
  const last = event.what === 'start' ? Math.max(...event.turns) : turn;
  return {
    event: describe(event),
    tied: countTied(event, event),
    earlier: earlier.map(describe),
    states: log.statesAfter(event, last, [...scenario.nodes, ...(scenario.spares ?? [])]),
    ...(sent && {
      sent: {
        node: sent.node,
        time: sent.time - startedNs,
        tied: countTied(sent, sent.cause),
        ...defined({ line }),
      },
    }),
  };
}

/** This event and the few that led to it, the latest first. */
function listCauses(latest: Handled | undefined, log: EventLog): Handled[] {
  const causes: Handled[] = [];
  for (let one = latest; one !== undefined && causes.length < EARLIER_MAX; one = one.cause)
    if (!log.isRoutine(one)) causes.push(one);
  return causes;
}

/** Where to look for the code behind a statement that a driver has queued, and sent without the user's stack. */
function listSenders({ sent }: Handled, log: EventLog): Handled[] {
  if (sent === undefined || sent.frame !== undefined) return [];
  return listCauses(sent.cause, log).filter(({ node, what }) => node === sent.node && what !== 'start');
}
