/**
 * A service does and undoes single steps of sagas, each exactly once, for both forms of sagas. Each method decides
 * and records synchronously, so no other request can come between the two. Its caller waits until the record is durable
 * before it answers.
 *
 * The first answer to a step is final, even a refusal. Otherwise a late copy of a refused step could take effect when
 * seats are free again, and its saga would have been compensated by then.
 *
 * The same id can be sent to two nodes. A service refuses the saga that reaches it second. Both copies of one plan
 * begin at the same service, so only one of them takes effect.
 */
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeContext } from '../../harness/node/program.ts';
import { keyOf, type Change, type Entry, type Ledger } from './ledger.ts';
import type { Command, SagaName, StepCommand, UndoCommand } from './messages.ts';

/** Returns further changes that a choreographed saga records atomically with an entry. */
type ExtraChange = (entry: Entry) => Change;

const noExtra: ExtraChange = () => ({});

export class Service {
  protected readonly ledger: Ledger;
  readonly #context: NodeContext;

  constructor(context: NodeContext, ledger: Ledger) {
    this.#context = context;
    this.ledger = ledger;
  }

  /** Handles a command of the orchestrator. Without an answer, the orchestrator asks again. */
  async obey(command: Command): Promise<Entry | Record<string, never> | undefined> {
    let answer: Entry | Record<string, never> | undefined = {};
    if (command.f === 'do') answer = this.perform(command);
    else if (command.f === 'undo') answer = this.compensate(command);
    else if (this.ledger.holdsLocks(command)) this.ledger.record({ unlock: keyOf(command) });
    this.#context.failPoint(`${command.f}-recorded`);
    await this.ledger.durable();
    if (answer !== undefined) {
      const fact = command.f === 'unlock' ? keyOf(command) : (answer as Entry);
      always(this.ledger.isStored(fact), 'a service answers only what is on its disk');
    }
    this.#context.failPoint(`${command.f}-durable`);
    return answer;
  }

  /** Does the step, or refuses it. Undefined if it must not be refused and cannot be done now. */
  perform(command: StepCommand, extra: ExtraChange = noExtra): Entry | undefined {
    const { transaction, isolated, sure } = command;
    const { step, add } = transaction;
    if (this.#isForgotten(command)) return this.#refusal(command, 'forgotten');
    const known = this.answered(command, step);
    if (known !== undefined) return known;
    const why = this.#reasonToRefuse(command);
    sometimes(why?.startsWith('taken') === true, 'an id reaches a service from two nodes');
    if (why !== undefined && sure) return undefined;
    const entry = why === undefined ? this.#entry(command, 'done', add) : this.#refusal(command, why);
    this.#log(entry);
    this.enter({ entry, lock: isolated && why === undefined, ...extra(entry) });
    return entry;
  }

  /** Undoes the step if it was done. Otherwise refuses it in advance, because it may still be on its way. */
  compensate(command: UndoCommand, extra: ExtraChange = noExtra): Entry {
    const { transaction, why } = command;
    if (this.#isForgotten(command)) return this.#refusal(command, 'forgotten');
    const known = this.answered(command, transaction.step);
    if (known !== undefined && !this.mustUndo(known)) return known;
    sometimes(known === undefined, 'a compensation arrives before its step');
    const entry =
      known === undefined
        ? this.#refusal(command, why)
        : { ...this.#entry(command, 'undone', -transaction.add), why };
    this.#log(entry);
    this.enter({ entry, ...extra(entry) });
    return entry;
  }

  protected answered(saga: SagaName, step: string): Entry | undefined {
    return this.ledger.latest(saga, step);
  }

  protected mustUndo({ kind }: Entry): boolean {
    return kind === 'done';
  }

  protected holder(item: string): string | undefined {
    return this.ledger.holder(item);
  }

  protected enter(change: Change): void {
    this.ledger.record(change);
  }

  /** Forgets what the saga's origin has forgotten. True for a late copy of a command of such a saga. */
  #isForgotten(command: StepCommand | UndoCommand): boolean {
    this.ledger.forget(command.origin, command.horizon);
    const isLate = this.ledger.hasForgotten(command);
    sometimes(isLate, 'a command arrives after its saga is forgotten');
    return isLate;
  }

  #entry(command: StepCommand | UndoCommand, kind: Entry['kind'], add: number): Entry {
    const { saga, origin, number, transaction } = command;
    const { step, item } = transaction;
    const left = this.ledger.amount(item) + add;
    const clock = this.ledger.after(command.clock);
    return { kind, saga, origin, number, step, item, add, left, clock };
  }

  #refusal(command: StepCommand | UndoCommand, why: string): Entry {
    return { ...this.#entry(command, 'refused', 0), why };
  }

  /** The ledger has no times. Reports take them from the log (checkers/commit/saga/figures.ts). */
  #log({ saga, step, kind, clock }: Entry): void {
    this.#context.log.info('step', { saga, step, kind, clock });
  }

  #reasonToRefuse(command: StepCommand): string | undefined {
    const { item, add } = command.transaction;
    const otherOrigin = command.sure ? undefined : this.ledger.conflictingOrigin(command);
    if (otherOrigin !== undefined)
      return `taken: "id" belongs to a saga at ${otherOrigin}, so ask there for its outcome`;
    const holder = this.holder(item);
    if (holder !== undefined && holder !== keyOf(command)) return `locked: ${item}`;
    return this.ledger.amount(item) + add < 0 ? `not enough: ${item}` : undefined;
  }
}
