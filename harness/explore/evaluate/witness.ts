/** The two runs that describe a small failure: one tells the whole run, and the other one event with its code. */
import { defined } from '../../base/json.ts';
import { callsAt, pairCalls } from '../../history/operation.ts';
import { addCodeLocations } from '../../run/checks/places.ts';
import type { Need, NodeEvent, Sighting } from '../../store/diagnosis.ts';
import { findDecidingCheck, type Diagnosis, type FaultRecord } from '../../store/results.ts';
import { simulate, type Judgement, type SimulatedRun } from './simulate.ts';
import type { Testbed } from '../testbed.ts';
import type { EventLog, Handled } from './events.ts';
import type { WrongRead } from './future.ts';
import { CallCounter } from './handlers.ts';

export interface Turn extends Pick<NodeEvent, 'what'> {
  readonly number: number;
}

export interface Witnessed {
  readonly small: Omit<Diagnosis, 'needs' | 'certain'>;
  /** Each of the run's faults, as a report would tell it if it were needed. */
  readonly faults: readonly Need[];
  /** The events of the simulated world in which a node program ran, after the start of the test. */
  readonly turns: readonly Turn[];
  readonly wrongRead: WrongRead | undefined;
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
  { target, modules }: Testbed,
): Promise<Witnessed | undefined> {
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
      problem,
      history: entries.sort((a, b) => a.index - b.index),
      faults,
      startedMs,
    },
    faults: faults.map((fault, place) => ({
      fault: place,
      ...defined({ between: between(fault, run, log) }),
    })),
    turns: [...log.byTurn]
      .filter(([, { time }]) => time > startedNs)
      .map(([number, { what }]) => ({ number, what })),
    wrongRead: read && { f: read.f, time: startedNs + read.time },
  };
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

/** Runs the scenario once more, to see the code of the event that has this turn. */
export async function witnessEvent(
  { scenario, startedNs, checksum }: SimulatedRun,
  turn: number,
  log: EventLog,
  testbed: Testbed,
): Promise<Sighting | undefined> {
  const event = log.byTurn.get(turn);
  if (event === undefined) return undefined;
  const earlier: Handled[] = [];
  for (let one = event.cause; one !== undefined && earlier.length < EARLIER_MAX; one = one.cause)
    earlier.unshift(one);
  const counter = new CallCounter([
    turn,
    ...[event, ...earlier].flatMap(({ turns }) => turns.slice(0, TURNS_MAX)),
  ]);
  const again = await simulate(scenario, testbed, { journal: counter }).finally(() => counter.stop());
  if (again.checksum !== checksum) return undefined;
  const all = [...new Set(log.byTurn.values())];
  const describe = (one: Handled): NodeEvent => {
    const { turns: _turns, cause: _cause, time, ...about } = one;
    // Timers have no type.
    const alike = all.filter(({ what, name }) => what !== 'timer' && what === one.what && name === one.name);
    return { ...about, time: time - startedNs, code: counter.codeOf(one, alike.length) };
  };
  const last = event.what === 'start' ? Math.max(...event.turns) : turn;
  return {
    event: describe(event),
    tied: all.filter(({ node, time }) => node === event.node && time === event.time).indexOf(event),
    earlier: earlier.map(describe),
    states: log.statesAfter(event, last, [...scenario.nodes, ...(scenario.spares ?? [])]),
  };
}
