/**
 * Draws a transaction that violates atomic commitment: the states of its participants over time, below those of its
 * coordinator. The coordinator has a lane even if it decided nothing, because its crash is often the cause.
 *
 * A coordinator can log `began`, with the `transaction` and its `steps`. If exactly one client operation has these
 * steps as its value, the figure shows that operation too.
 */
import type { CheckContext, Problem } from '../../harness/history/checker.ts';
import { callMark, type Lane, type Mark, nameProcessLane } from '../../harness/history/figure.ts';
import { pairCalls, type Call, type History } from '../../harness/history/operation.ts';
import { canonical, isJsonObject, type Json } from '../../harness/base/json.ts';
import { entriesOf } from '../common/calls.ts';
import { figuresUntil } from '../common/sketch.ts';

type State = 'began' | 'prepared' | 'voted no' | 'committed' | 'aborted' | 'forgot its vote';

/** A node enters a state, at a time by its own clock. */
export interface Transition {
  readonly node: string;
  readonly time: number;
  readonly state: State;
  /** The node found the state on its disk after a restart, so it entered it earlier. */
  readonly isRecovered?: boolean;
}

/** One side of a contradiction. `no vote` means that the participant logged no vote. */
export type Blamed = readonly [node: string, state: State | 'no vote'];

const OUTCOME_WORDS = { ok: 'succeeded', fail: 'failed', info: 'unanswered', invoke: 'unanswered' } as const;

/** Each state lasts until the next one. A state that is logged again, after a restart or a resend, is left out. */
function drawStates(transitions: readonly Transition[], wrong: readonly Blamed[1][]): Mark[] {
  const changes = transitions.filter(({ state }, at) => at === 0 || state !== transitions[at - 1].state);
  return changes.map(({ time, state, isRecovered }, at) => {
    const next = changes.at(at + 1);
    return {
      from: { logged: time },
      // A clock can be set back.
      to: next === undefined ? 'open' : { logged: Math.max(time, next.time) },
      label: isRecovered === true ? `restarts as ${state}` : state,
      look: wrong.includes(state) ? 'wrong' : 'state',
    };
  });
}

function clientLane(call: Call): Lane {
  const { process, f } = call.invoke;
  const label = `${f} ${OUTCOME_WORDS[call.completion?.type ?? 'info']}`;
  return { name: nameProcessLane(process), marks: [{ ...callMark(call), label }] };
}

export class CommitmentGrids {
  readonly #beginnings = new Map<Json, Transition & { readonly steps: Json }>();
  /** The nodes that ever counted votes. If there is only one, it is the coordinator wherever `began` is missing. */
  readonly #voteCounters = new Set<string>();
  readonly #callsByValue: ReadonlyMap<string, readonly Call[]>;

  constructor(history: History, logs: CheckContext['logs']) {
    this.#callsByValue = Map.groupBy(pairCalls(history), ({ invoke }) => canonical(invoke.value));
    for (const [node, log] of Object.entries(logs)) {
      for (const { event, time, transaction, steps = null, votes } of log) {
        if (event === 'began') this.#beginnings.set(transaction, { node, time, state: 'began', steps });
        if (event === 'decided' && isJsonObject(votes)) this.#voteCounters.add(node);
      }
    }
  }

  /** @param logged the transitions of each node, in the order of its log */
  draw(
    id: number,
    logged: readonly Transition[],
    blamed: readonly Blamed[],
  ): Pick<Problem, 'nodes' | 'figures' | 'operations'> {
    const began = this.#beginnings.get(id);
    const soleVoteCounter = this.#voteCounters.size === 1 ? [...this.#voteCounters] : [];
    const coordinators = began === undefined ? soleVoteCounter : [began.node];
    const byNode = Map.groupBy(began === undefined ? logged : [began, ...logged], ({ node }) => node);
    const nodes = [...new Set([...blamed.map(([node]) => node), ...coordinators])];
    const commit = logged.find(({ state }) => state === 'committed');
    const lanes = [...new Set([...coordinators, ...byNode.keys(), ...nodes])].map((node): Lane => {
      const wrong = blamed.filter(([other]) => other === node).map(([, state]) => state);
      const marks = drawStates(byNode.get(node) ?? [], wrong);
      if (wrong.includes('no vote') && commit !== undefined)
        marks.push({ from: { logged: commit.time }, label: 'no vote', look: 'wrong' });
      return { name: coordinators.includes(node) ? `${node}, coordinator` : node, node, marks };
    });
    // The violation is complete when the last blamed state is entered. Staying prepared is wrong only at the very end.
    const timeOf = ([node, state]: Blamed): number => {
      const entered = state === 'no vote' ? commit : byNode.get(node)?.find((step) => step.state === state);
      return entered === undefined || state === 'prepared' ? Infinity : entered.time;
    };
    const calls = this.#onlyCallWith(began?.steps);
    return {
      nodes,
      figures: figuresUntil(Math.max(...blamed.map(timeOf)), {
        shape: 'lanes',
        title: `Transaction ${id} at each node`,
        lanes: [...calls.map(clientLane), ...lanes],
      }),
      ...(calls.length === 0 ? {} : { operations: entriesOf(calls) }),
    };
  }

  #onlyCallWith(steps: Json = null): readonly Call[] {
    const calls = steps === null ? undefined : this.#callsByValue.get(canonical(steps));
    return calls?.length === 1 ? calls : [];
  }
}
