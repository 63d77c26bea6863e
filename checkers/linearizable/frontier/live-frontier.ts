/**
 * A frontier that follows calls while a test runs, in bounded memory. Now and then it replaces its state machine by
 * a new one that knows only the states that are still possible.
 *
 * Crashed calls stay open for ever. They are counted exactly as long as that is cheap, and not at all afterwards.
 * From then on a violation is still certain, but its absence proves nothing.
 */
import type { ModelOperation } from '../../models/operation.ts';
import type { StartedModel } from '../split.ts';
import { StateMachine } from '../state-machine.ts';
import { ExactAccounts, NONE_USED, unlimitedAccounts } from './crashes.ts';
import { Frontier } from './frontier.ts';
import { OpenCalls } from './open-calls.ts';

/** A machine is replaced when it reaches this size, and has grown by this factor since the last replacement. */
const MACHINE_BYTES_MIN = 1 << 19;
const MACHINE_GROWTH = 4;
/**
 * Limits on the configurations at one return. Above COUNTING_CONFIGURATIONS_MAX the frontier stops counting crashed
 * calls, and above CONFIGURATIONS_MAX it gives up.
 */
const COUNTING_CONFIGURATIONS_MAX = 2_000;
const CONFIGURATIONS_MAX = 5_000;

const OPTIONS = { eager: true, hiding: true } as const;

interface OpenCall {
  readonly operation: ModelOperation;
  readonly returned: number;
}

/** Whether an order is still possible. `lost` means that there were too many possibilities to follow. */
export type LiveState = 'possible' | 'impossible' | 'lost';

/** A saved configuration: the possible states of the model, and the number of used crashed calls of each class. */
interface SuspendedConfiguration {
  readonly values: readonly unknown[];
  readonly used: readonly number[];
}

/** The saved form of a frontier. A frontier can be saved only while all its open calls are crashed ones. */
export interface SuspendedFrontier {
  readonly configurations: readonly SuspendedConfiguration[];
  readonly crashed: readonly ModelOperation[];
  readonly crashCounts: readonly number[];
  readonly isExact: boolean;
  readonly state: LiveState;
}

/** The frontier of one object. The caller numbers the calls. */
export class LiveFrontier {
  state: LiveState = 'possible';
  /** False once crashed calls are no longer counted, or the frontier has given up. Then only violations are certain. */
  #isExact = true;
  readonly #started: StartedModel;
  /** The open calls that will complete, by slot. `#crashed` and `#crashCounts` hold the crashed calls, by class. */
  readonly #calls: (OpenCall | undefined)[] = [];
  readonly #slotByCall = new Map<number, number>();
  readonly #freeSlots: number[] = [];
  readonly #crashed: ModelOperation[] = [];
  readonly #crashCounts: number[] = [];
  readonly #exactAccounts = new ExactAccounts();
  #replaceAtBytes = MACHINE_BYTES_MIN;
  #machine: StateMachine;
  #open: OpenCalls;
  #frontier: Frontier;

  /** Starts in the model's initial state, or resumes a suspended frontier. */
  constructor(started: StartedModel, from?: SuspendedFrontier) {
    this.#started = started;
    this.#machine = new StateMachine(started.model, started.init);
    this.#open = this.#buildOpenCalls();
    this.#frontier = this.#newFrontier();
    if (from !== undefined) this.#resume(from);
  }

  get isExact(): boolean {
    return this.#isExact;
  }

  /** Returns the state to save, or undefined if a call is open that will still return. */
  suspend(): SuspendedFrontier | undefined {
    if (this.#slotByCall.size > 0) return undefined;
    const configurations = this.#frontier.save().map(({ state, account }) => ({
      values: this.#machine.valuesOf(state),
      used: this.#exactAccounts.countsOf(account),
    }));
    const { state, isExact } = this;
    return { configurations, crashed: this.#crashed, crashCounts: this.#crashCounts, isExact, state };
  }

  /** Handles the invocation of a call that returns at this position. */
  invoke(call: number, operation: ModelOperation, returned: number): void {
    if (this.state !== 'possible') return;
    const slot = this.#freeSlots.pop() ?? this.#calls.length;
    this.#calls[slot] = { operation, returned };
    this.#slotByCall.set(call, slot);
    // The width of a frontier's masks is fixed, so a slot beyond them needs a new frontier.
    if (slot >= this.#open.classAt.length) this.#rebuild(this.#machine);
    else this.#addCompleted(this.#open, slot, { operation, returned });
    this.#frontier.enter([slot]);
  }

  invokeCrashed(operation: ModelOperation): void {
    if (this.state !== 'possible') return;
    const operationClass = this.#machine.classOf(operation);
    // A crashed call that never changes the state carries no information.
    if (this.#machine.isPure(operationClass)) return;
    const known = this.#open.crashClasses.indexOf(operationClass);
    const index = known === -1 ? this.#crashed.push(operation) - 1 : known;
    this.#crashCounts[index] = (this.#crashCounts.at(index) ?? 0) + 1;
    this.#open.addCrashed(index, operationClass);
  }

  return(call: number): void {
    const slot = this.#slotByCall.get(call);
    if (slot === undefined) return;
    this.#slotByCall.delete(call);
    if (this.state !== 'possible') return;
    const passed = this.#pass(slot);
    this.#open.remove(slot);
    this.#calls[slot] = undefined;
    this.#freeSlots.push(slot);
    if (!passed) this.#giveUp();
    else if (this.#frontier.size === 0) this.state = 'impossible';
    else this.#replaceLargeMachine();
  }

  #giveUp(): void {
    this.state = 'lost';
    this.#isExact = false;
    this.#frontier = this.#newFrontier();
  }

  /**
   * Passes the return. If that takes too many configurations, tries again without counting crashed calls. False if
   * even this takes too many.
   */
  #pass(slot: number): boolean {
    const counting = this.#isExact && this.#crashed.length > 0;
    const limit = counting ? COUNTING_CONFIGURATIONS_MAX : CONFIGURATIONS_MAX;
    if (this.#frontier.pass(slot, () => this.#frontier.pending > limit)) return true;
    if (!counting) return false;
    this.#isExact = false;
    this.#rebuild(this.#machine);
    return this.#pass(slot);
  }

  #replaceLargeMachine(): void {
    if (this.#machine.bytes < this.#replaceAtBytes) return;
    const { model, init } = this.#started;
    this.#rebuild(new StateMachine(model, init));
    this.#replaceAtBytes = Math.max(MACHINE_BYTES_MIN, MACHINE_GROWTH * this.#machine.bytes);
  }

  #resume({ configurations, crashed, crashCounts, isExact, state }: SuspendedFrontier): void {
    this.state = state;
    this.#isExact = isExact;
    this.#crashed.push(...crashed);
    this.#crashCounts.push(...crashCounts);
    this.#open = this.#buildOpenCalls();
    this.#frontier = this.#newFrontier();
    this.#frontier.resume(
      configurations.map(({ values, used }) => ({
        state: this.#machine.stateOf(...values),
        account: isExact ? this.#exactAccounts.idOf(used) : NONE_USED,
        used: [],
        hidden: [],
      })),
    );
  }

  /** Copies the configurations into a new frontier: for a new machine, for more slots, or to stop counting crashes. */
  #rebuild(machine: StateMachine): void {
    const kept = this.#frontier.save();
    const oldMachine = this.#machine;
    this.#machine = machine;
    this.#open = this.#buildOpenCalls();
    this.#frontier = this.#newFrontier();
    this.#frontier.resume(
      kept.map((configuration) => ({
        ...configuration,
        state: machine.stateOf(...oldMachine.valuesOf(configuration.state)),
        account: this.#isExact ? configuration.account : NONE_USED,
      })),
    );
  }

  #buildOpenCalls(): OpenCalls {
    const open = new OpenCalls(this.#machine, OPTIONS);
    open.reserve(Math.max(1, this.#calls.length));
    for (const [slot, call] of this.#calls.entries())
      if (call !== undefined) this.#addCompleted(open, slot, call);
    for (const [index, operation] of this.#crashed.entries()) {
      const operationClass = this.#machine.classOf(operation);
      for (let count = 0; count < this.#crashCounts[index]; count++) open.addCrashed(index, operationClass);
    }
    return open;
  }

  /** The slot also serves as the number of the call, which only a recorded order would need. */
  #addCompleted(open: OpenCalls, slot: number, { operation, returned }: OpenCall): void {
    open.add(slot, slot, this.#machine.classOf(operation), returned);
  }

  #newFrontier(): Frontier {
    const accounts = this.#isExact ? this.#exactAccounts : unlimitedAccounts;
    const commuting = this.#started.model.commutes !== undefined;
    return new Frontier(this.#machine, this.#open, accounts, { symmetry: true, dominance: true, commuting });
  }
}
