/**
 * Describes a shrunk failure for the report, from a run that an `EventLog` has observed. evaluate.ts calls this file on
 * behalf of diagnose/, in two stages:
 *
 * 1. `witnessRun` describes the whole run: its problem, its operations, and what each fault interrupted.
 * 2. After diagnose/deciding-event.ts has found the event that decides the failure, `witnessEvent` describes that
 * event,
 *    with the events that led to it and the user's code that handled them.
 *
 * A *turn* is one numbered event of the simulator (events.ts). The log counts time from the start of the simulation,
 * and reports count it from the start of the test. `SimulatedRun.startedNs` is the difference.
 */
import { defined } from '../../base/json.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Problem } from '../../history/checker.ts';
import type { CodePlace } from '../../history/code-place.ts';
import type { SavedStatement } from '../../history/external/statement.ts';
import { type Call, type History, type Operation, callsAt, pairCalls } from '../../history/operation.ts';
import { placeAt } from '../../platform/read-place.ts';
import { attributeStatements } from '../../run/checks/evidence/attribute.ts';
import { withStatements } from '../../run/checks/evidence/statements.ts';
import { addCodeLocations } from '../../run/checks/places.ts';
import type { Testbed } from '../../run/testbed.ts';
import type { Need, NodeEvent, Sighting } from '../../store/diagnosis.ts';
import { findDecidingCheck, type Diagnosis, type FaultRecord } from '../../store/results.ts';
import { findDiagnostics } from './diagnostics.ts';
import type { EventLog, HandledEvent, StatementOrigin } from './events.ts';
import type { WrongRead } from './future.ts';
import { CallCounter } from './handlers.ts';
import { simulate, type Judgement, type SimulateOptions, type SimulatedRun } from './simulate.ts';

export interface Witnessed {
  /** The part of the diagnosis that describes the shrunk run itself. */
  readonly small: Omit<Diagnosis, 'needs' | 'certain'>;
  /** Each fault of the run, in the form in which a report lists a fault that the failure needs. */
  readonly faults: readonly Need[];
  /** The turns after the start of the test in which a node handled something. One of them may decide the failure. */
  readonly turns: readonly (Pick<NodeEvent, 'what'> & { readonly number: number })[];
  /** Undefined unless the operation that the checker blames is a read. */
  readonly wrongRead: WrongRead | undefined;
  /** Whether other continuations of this run (future.ts) only stall connections, and never lose an event. */
  readonly hasOnlyStalls: boolean;
}

/** A report shows up to this many operations. Of a longer run, it shows only the operations that the problem cites. */
const SHOWN_CALLS_MAX = 30;
/** A report shows up to this many of the events that led to the deciding event. */
const CAUSES_MAX = 3;
/** Counting the calls in a turn takes milliseconds, and a handler may wait for the disk any number of times. */
const COUNTED_TURNS_PER_EVENT_MAX = 40;
const READ_FUNCTIONS = ['read', 'get'];

/** Undefined if no failed check names a problem. */
export async function witnessRun(
  run: SimulatedRun,
  judgement: Judgement,
  log: EventLog,
  testbed: Testbed,
): Promise<Witnessed | undefined> {
  const { target, modules } = testbed;
  const { scenario, history, faults, startedMs, startedNs } = run;
  const failure = findDecidingCheck(judgement, false);
  const check = judgement.checks.find(({ checker }) => checker === failure?.kind);
  if (check === undefined || check.problems.length === 0) return undefined;
  // A run in memory has no real start time. Its code was loaded after this process began, so that time stands in.
  const plan = { started: new Date(performance.timeOrigin).toISOString() };
  const [locatedCheck] = await addCodeLocations([check], { target, ...modules, plan });
  const { linearization: _linearization, unlisted: _unlisted, ...problem } = locatedCheck.problems[0];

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
    hasOnlyStalls: (await findDiagnostics(testbed, scenario)).hasOnlyStalls,
  };
}

function toHistory(calls: readonly Call[]): History {
  const listEntries = ({ invoke, completion }: Call): Operation[] =>
    completion ? [invoke, completion] : [invoke];
  return calls.flatMap(listEntries).sort((a, b) => a.index - b.index);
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

/** Sorts the statements by time. A shrunk run has many ties, which the turns in which the statements arrived break. */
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
  const stop = log.findStop(nodes[0], startedNs + start);
  return stop === undefined ? fault : { ...fault, start: stop.time - startedNs };
}

/** For a fault that stops nodes: between which two outputs it stopped a single node, and which writes a kill lost. */
function describeInterruption(
  { nodes, start, end = Infinity, effect }: FaultRecord,
  { startedNs }: SimulatedRun,
  log: EventLog,
): { between?: [string, string]; lost?: string[] } {
  if (effect?.stops !== true) return {};
  const between = nodes.length === 1 ? log.findOutputsAroundStop(nodes[0], startedNs + start) : undefined;
  const lost = effect.by === 'pause' ? [] : log.listLostWrites(nodes, startedNs + start, startedNs + end);
  return { ...defined({ between }), ...(lost.length > 0 && { lost }) };
}

/**
 * Describes the event that a node handled in this turn. The scenario runs once more, to see which functions are called.
 * Undefined if no node handled anything in the turn, or if the second run differs from the first.
 */
export async function witnessEvent(
  { scenario, startedNs, checksum }: SimulatedRun,
  turn: number,
  log: EventLog,
  testbed: Testbed,
  onStart: SimulateOptions['onStart'],
): Promise<Sighting | undefined> {
  const event = log.byTurn.get(turn);
  if (event === undefined) return undefined;
  const causes = listCauseChain(event.cause, log).reverse();
  const countedTurns = [event, ...causes]
    .flatMap((shown) => [shown, ...listPossibleSenders(shown, log)])
    .flatMap(({ turns }) => turns.slice(0, COUNTED_TURNS_PER_EVENT_MAX));
  const counter = new CallCounter([turn, ...countedTurns]);
  const rerun = await simulate(scenario, testbed, { journal: counter, onStart }).finally(() =>
    counter.stop(),
  );
  if (rerun.checksum !== checksum) return undefined;

  const describer = new EventDescriber(log, counter, startedNs);
  // A node has no status until its start is complete.
  const lastTurn = event.what === 'start' ? Math.max(...event.turns) : turn;
  return {
    event: describer.describe(event),
    tied: describer.countTiedBefore(event, event),
    earlier: causes.map((cause) => describer.describe(cause)),
    states: log.listStatesAfter(event, lastTurn, [...scenario.nodes, ...(scenario.spares ?? [])]),
    ...defined({ sent: describer.locateSending(event) }),
  };
}

/** Turns logged events into the form that reports store, with the code that `counter` has seen running. */
class EventDescriber {
  readonly #log: EventLog;
  readonly #counter: CallCounter;
  readonly #startedNs: number;
  readonly #events: readonly HandledEvent[];

  constructor(log: EventLog, counter: CallCounter, startedNs: number) {
    this.#log = log;
    this.#counter = counter;
    this.#startedNs = startedNs;
    this.#events = [...new Set(log.byTurn.values())];
  }

  /** A database has no code to show, so a statement or its reply gets the code that sent the statement. */
  describe(event: HandledEvent): NodeEvent {
    const { turns: _turns, cause: _cause, sent, time, ...fields } = event;
    const code = sent?.frame
      ? [placeAt(sent.frame, performance.timeOrigin)]
      : this.#listCode(this.#findSender(event) ?? event);
    return { ...fields, time: time - this.#startedNs, code };
  }

  /** Where the debugger can stop to show the sending of the event's statement. Undefined if there is no statement. */
  locateSending(event: HandledEvent): Sighting['sent'] {
    const sender = this.#findSender(event);
    const origin: Omit<StatementOrigin, 'frame'> | undefined =
      sender === undefined ? event.sent : { node: sender.node, time: sender.time, cause: sender };
    if (origin === undefined) return undefined;
    return {
      node: origin.node,
      time: origin.time - this.#startedNs,
      tied: this.countTiedBefore(origin.cause, origin),
      ...defined({ line: event.sent?.frame?.line }),
    };
  }

  /** How many events this node handled in this nanosecond before the given event. 0 if that event is not among them. */
  countTiedBefore(event: HandledEvent | undefined, moment: Pick<HandledEvent, 'node' | 'time'>): number {
    const tied = this.#events.filter(({ node, time }) => node === moment.node && time === moment.time);
    return event === undefined ? 0 : Math.max(0, tied.indexOf(event));
  }

  /** The latest of the possible senders in which any of the user's code ran. */
  #findSender(event: HandledEvent): HandledEvent | undefined {
    return listPossibleSenders(event, this.#log).find((sender) => this.#listCode(sender).length > 0);
  }

  #listCode(event: HandledEvent): CodePlace[] {
    const isSameType = ({ what, name }: HandledEvent): boolean => what === event.what && name === event.name;
    // Timers have no type, so there is no telling which of them share a handler.
    const sameTypeCount = event.what === 'timer' ? 0 : this.#events.filter(isSameType).length;
    return this.#counter.listCode(event, sameTypeCount);
  }
}

/** This event, its cause, the cause of that, and so on. Routine events are skipped. */
function listCauseChain(latest: HandledEvent | undefined, log: EventLog): HandledEvent[] {
  const chain: HandledEvent[] = [];
  for (let event = latest; event !== undefined && chain.length < CAUSES_MAX; event = event.cause)
    if (!log.isRoutine(event)) chain.push(event);
  return chain;
}

/**
 * A database driver may queue a statement and send it later, with none of the user's code on the stack. That code then
 * ran in one of the instance's earlier events, which this function lists. Empty if the stack has shown the line.
 */
function listPossibleSenders({ sent }: HandledEvent, log: EventLog): HandledEvent[] {
  if (sent === undefined || sent.frame !== undefined) return [];
  return listCauseChain(sent.cause, log).filter(({ node, what }) => node === sent.node && what !== 'start');
}
