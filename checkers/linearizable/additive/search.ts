/**
 * A search for additive models, such as counters and banks. There, each subset of the crashed calls leads to another
 * state, so a general search meets exponentially many states at every return. This search goes from read to read
 * instead, and computes which updates explain the difference between them (bridges.ts).
 *
 * The problem contains subset sum, so the order of the work decides how long it takes. The cheapest task goes first.
 * Progress in the history makes a task cheaper. Crashed calls, repeated attempts and revisits make it more expensive.
 * So the search runs ahead while few crashed calls explain each read, and backtracks further the longer it is stuck. No
 * task is dropped, so an empty queue proves that there is no order.
 *
 * That proof assumes that updates are allowed in every state. It is void once the model has refused a bridge, such as
 * one with an overdraft. Only a relaxed search, which does not ask the model, can then prove that there is no order.
 */
import { getOrInsert } from '../../../harness/base/collections.ts';
import { lowerBound } from '../../../harness/base/searching.ts';
import type { Calls } from '../calls.ts';
import { PriceQueue } from '../price-queue.ts';
import { throttled, type Decision, type Search } from '../search.ts';
import { ILLEGAL, type StateMachine } from '../state-machine.ts';
import { arrange, type Arranged } from './arrange.ts';
import { Bridges, NO_READ, type Bridge, type Checkpoint } from './bridges.ts';
import type { Ledger } from './ledger.ts';
import type { Effort, Spend } from './subset-sum.ts';

/**
 * Prices, in units of one completed call of progress. With a high price for crashed calls, the search would never leave
 * the beginning of a history that has many of them.
 */
const CRASHED_PRICE = 2;
const ATTEMPT_PRICE = 3;
const REVISIT_PRICE = 4;

/** Each call of a bridge takes two frames of the stack. */
const CRASHED_MAX = 1024;
/** The cost of crossing a bridge, in steps. */
const CROSSING_STEPS = 5;
/** Approximate bytes of a node without its counts of crashed calls, and of a task. */
const NODE_BYTES = 600;
const TASK_BYTES = 250;

/** A checkpoint that the search has reached, with the calls that led there from the parent. */
interface Node {
  readonly checkpoint: Checkpoint;
  readonly arranged: Arranged;
  readonly parent: Node | undefined;
  /** The price of the path: that of its crashed calls, minus the number of its completed calls. */
  readonly price: number;
  /** Number of earlier nodes that differ only in their crashed calls. */
  readonly revisits: number;
  /** Number of times that the search has looked for bridges from here. */
  attempts: number;
  hasAllBridges: boolean;
  /** Set once the model has refused a bridge from here. Bridges may then add updates whose sum is zero. */
  withDetours: boolean;
}

type Task =
  | { readonly kind: 'find-bridges'; readonly node: Node }
  | { readonly kind: 'cross'; readonly node: Node; readonly bridge: Bridge };

const UNEXPLORED = { attempts: 0, hasAllBridges: false, withDetours: false };

/**
 * Each attempt may do more work than the last. The limit on crashed calls grows by one at first, and then doubles,
 * because an outage leaves hundreds of them.
 */
function planEffort({ attempts, withDetours }: Node): Effort {
  const crashed = attempts <= 4 ? attempts : Math.min(CRASHED_MAX, 2 ** (attempts - 2));
  return { crashed, tries: 200 * 3 ** attempts, solutions: 4 * 2 ** attempts, withDetours };
}

function priceBridge({ moment, chosen, crashed }: Bridge): number {
  const completedCalls = moment.dueCount + (chosen.length - crashed) + 1; // The 1 is the read.
  return CRASHED_PRICE * crashed - completedCalls;
}

export class AdditiveSearch implements Search {
  readonly name: string;
  readonly failedAt = undefined;
  configurations = 0;
  /** Whether the model has refused a bridge. */
  hasRefused = false;
  readonly #calls: Calls;
  readonly #machine: StateMachine;
  readonly #isRelaxed: boolean;
  readonly #bridges: Bridges;
  readonly #returns: Int32Array;
  /** For each result and set of placed calls, the crashed calls that each node there has used. */
  readonly #reached = new Map<string, Int32Array[]>();
  readonly #queue: PriceQueue<Task>;
  #furthest: Node;

  /** A relaxed search allows every update in every state, so an order that it finds proves nothing. */
  constructor(ledger: Ledger, machine: StateMachine, { isRelaxed }: { readonly isRelaxed: boolean }) {
    this.name = isRelaxed ? 'additive (refusals relaxed)' : 'additive';
    this.#calls = ledger.calls;
    this.#machine = machine;
    this.#isRelaxed = isRelaxed;
    this.#bridges = new Bridges(ledger);
    this.#returns = ledger.calls.columns.returned.toSorted();
    this.#queue = new PriceQueue(-ledger.calls.length - 1);
    const checkpoint = this.#bridges.start;
    const arranged = { order: [], state: machine.initial };
    this.#furthest = { checkpoint, arranged, parent: undefined, price: 0, revisits: 0, ...UNEXPLORED };
    this.#scheduleAttempt(this.#furthest);
  }

  get position(): number {
    return lowerBound(this.#returns, this.#bridges.latestReturn);
  }

  get bytes(): number {
    return (
      this.configurations * (NODE_BYTES + this.#furthest.checkpoint.used.byteLength) +
      this.#queue.size * TASK_BYTES
    );
  }

  longest(): readonly number[] {
    const orders: (readonly number[])[] = [];
    for (let node: Node | undefined = this.#furthest; node !== undefined; node = node.parent)
      orders.push(node.arranged.order);
    return orders.reverse().flat();
  }

  advance(paused: () => boolean): Decision | undefined {
    const isPaused = throttled(this.#machine, paused);
    let isInterrupted = false;
    const spend = (steps: number): boolean => {
      this.#machine.stepsTaken += steps;
      isInterrupted ||= isPaused();
      return !isInterrupted;
    };
    while (spend(1)) {
      const task = this.#queue.pop();
      if (task === undefined) return this.hasRefused ? 'undecided' : 'not-linearizable';
      if (task.kind === 'find-bridges') {
        this.#findBridges(task.node, spend);
      } else {
        const isCrossed = this.#cross(task.node, task.bridge);
        if (isCrossed && task.bridge.read === NO_READ) return this.#isRelaxed ? 'undecided' : 'linearizable';
      }
    }
    return undefined;
  }

  #findBridges(node: Node, spend: Spend): void {
    node.hasAllBridges = this.#bridges.find(node.checkpoint, planEffort(node), spend, (bridge) =>
      this.#schedule({ kind: 'cross', node, bridge }, priceBridge(bridge)),
    );
    // An attempt that a pause has interrupted is repeated with the same effort.
    const wasInterrupted = !spend(0);
    if (!wasInterrupted) node.attempts++;
    if (!node.hasAllBridges) this.#scheduleAttempt(node);
  }

  #scheduleAttempt(node: Node): void {
    this.#schedule({ kind: 'find-bridges', node }, ATTEMPT_PRICE * node.attempts ** 2);
  }

  #schedule(task: Task, taskPrice: number): void {
    this.#queue.push(task, task.node.price + REVISIT_PRICE * task.node.revisits + taskPrice);
  }

  /** Adds the node at the end of the bridge. False if the model refuses the bridge, or another node is as good. */
  #cross(from: Node, bridge: Bridge): boolean {
    const checkpoint = this.#bridges.cross(from.checkpoint, bridge);
    const { found, invoked, open, used } = checkpoint;
    const usedByEarlierNodes = getOrInsert(this.#reached, `${found.id} ${invoked} ${open.join()}`, () => []);
    this.#machine.stepsTaken += CROSSING_STEPS + usedByEarlierNodes.length;
    const isLast = bridge.read === NO_READ;
    if (!isLast && usedByEarlierNodes.some((earlier) => usesNoMore(earlier, used))) return false;
    const arranged = this.#isRelaxed ? from.arranged : this.#arrange(from, bridge);
    if (arranged === undefined) {
      this.hasRefused = true;
      // Detours give the node further bridges. If it lacked some anyway, its next attempt is in the queue already.
      if (from.hasAllBridges && !from.withDetours) this.#scheduleAttempt(from);
      from.withDetours = true;
      return false;
    }
    const price = from.price + priceBridge(bridge);
    const node = {
      checkpoint,
      arranged,
      parent: from,
      price,
      revisits: usedByEarlierNodes.length,
      ...UNEXPLORED,
    };
    usedByEarlierNodes.push(used);
    this.configurations++;
    if (isLast || progressAt(checkpoint) > progressAt(this.#furthest.checkpoint)) this.#furthest = node;
    this.#scheduleAttempt(node);
    return true;
  }

  #arrange(from: Node, { moment, chosen, read }: Bridge): Arranged | undefined {
    const machine = this.#machine;
    const updates = [...moment.due.slice(0, moment.dueCount), ...chosen];
    const arranged = arrange(this.#calls, machine, from.arranged.state, updates);
    if (arranged === undefined || read === NO_READ) return arranged;
    const state = machine.step(arranged.state, machine.classesOf(this.#calls)[read]);
    return state === ILLEGAL ? undefined : { order: [...arranged.order, read], state };
  }
}

function progressAt({ invoked, open }: Checkpoint): number {
  return invoked - open.length;
}

function usesNoMore(counts: Int32Array, others: Int32Array): boolean {
  if (counts === others) return true;
  for (let kind = 0; kind < counts.length; kind++) if (counts[kind] > others[kind]) return false;
  return true;
}
