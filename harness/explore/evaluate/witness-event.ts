/** Describes the deciding event of a failure: what a node handled, what led to it, and the user's code for it. */
import { defined } from '../../base/json.ts';
import type { CodePlace } from '../../history/code-place.ts';
import { placeAt } from '../../platform/read-place.ts';
import type { Testbed } from '../../run/testbed.ts';
import type { NodeEvent, EventInContext } from '../../store/diagnosis.ts';
import type { EventLog, HandledEvent, StatementOrigin } from './events.ts';
import { CallCounter } from './handlers.ts';
import { type SimulateOptions, type SimulatedRun, simulate } from './simulate.ts';

const CAUSES_MAX = 3;
/** Counting the calls in a turn takes milliseconds, and a handler may wait for the disk any number of times. */
const COUNTED_TURNS_PER_EVENT_MAX = 40;

/** Runs the scenario once more, to see which functions handle the event. Undefined if that run differs. */
export async function witnessEvent(
  { scenario, startedNs, checksum }: SimulatedRun,
  turn: number,
  log: EventLog,
  testbed: Testbed,
  onStart: SimulateOptions['onStart'],
): Promise<EventInContext | undefined> {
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
    // `placeAt` checks that the file has not changed since a given time, here the start of this process.
    const code = sent?.frame
      ? [placeAt(sent.frame, performance.timeOrigin)]
      : this.#listCode(this.#findSender(event) ?? event);
    return { ...fields, time: time - this.#startedNs, code };
  }

  /** Where the debugger can stop to show the sending of the event's statement. Undefined if there is no statement. */
  locateSending(event: HandledEvent): EventInContext['sent'] {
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

  /**
   * A node can handle several events in one nanosecond, so a time alone does not tell the debugger where to stop. This
   * counts the node's events of that moment that came before the given event. 0 if that event is not among them.
   */
  countTiedBefore(event: HandledEvent | undefined, moment: Pick<HandledEvent, 'node' | 'time'>): number {
    const tied = this.#events.filter(({ node, time }) => node === moment.node && time === moment.time);
    return event !== undefined && tied.includes(event) ? tied.indexOf(event) : 0;
  }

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
