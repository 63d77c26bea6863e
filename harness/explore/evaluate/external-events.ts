/**
 * The event log of an external system. A database counts as a node here, and statements and their replies are messages.
 * Successive requests to an instance have nothing to do with each other, so only a message has a cause.
 */
import { isJsonObject } from '../../base/json.ts';
import { stackHere } from '../../base/stack.ts';
import type { SimEvent } from '../../simulator/event-queue.ts';
import type { SimEntry } from '../../simulator/observer.ts';
import { EVENT } from '../../simulator/world.ts';
import type { EventInContext } from '../../store/diagnosis.ts';
import { type Entry, type HandledEvent, type SentMessage, EventLog, isUserCode } from './events.ts';

const CONNECTION_MESSAGES: readonly string[] = ['connect', 'login', 'close'];

export interface EventLogOptions {
  /** Whether to take a stack trace for each statement, which finds the line that sent it but slows the run down. */
  readonly readsStacks: boolean;
}

export class ExternalEventLog extends EventLog {
  /** After a restart, an instance first sends its driver's greeting, which tells the user nothing. */
  readonly describesRestarts = false;
  readonly #readsStacks: boolean;

  constructor({ readsStacks }: EventLogOptions) {
    super();
    this.#readsStacks = readsStacks;
  }

  override event(event: SimEvent): void {
    super.event(event);
    // A disk turn resumes the handler that scheduled it.
    const waitingEvent = event.kind === EVENT.disk ? this.byTurn.get(event.parent) : undefined;
    if (waitingEvent?.node === event.subject.name) this.addCurrentTurnTo(waitingEvent);
  }

  /** The loss of a statement or of its reply can decide a failure, so a loss is logged as an event of the receiver. */
  override note(entry: SimEntry): void {
    super.note(entry);
    if (entry.what !== 'drop' || entry.why !== 'lost') return;
    const { time, to, from, id } = entry;
    this.beginEvent({ time, node: to, what: 'loss', from, ...this.messagesById.get(id) });
  }

  listStatesAfter(): EventInContext['states'] {
    return [];
  }

  isRoutine({ what, name = '' }: Pick<HandledEvent, 'what' | 'name'>): boolean {
    return what === 'message' && CONNECTION_MESSAGES.includes(name);
  }

  protected describeMessage(entry: Entry<'send'>, cause: HandledEvent | undefined): Partial<SentMessage> {
    const { time, from: node, message, replyTo } = entry;
    // Only a statement or its reply has a text. A reply inherits the origin of its statement.
    const content = isJsonObject(message) ? message['text'] : undefined;
    if (typeof content !== 'string') return {};
    if (replyTo !== undefined) return { content, sent: this.messagesById.get(replyTo)?.sent };
    const frame = this.#readsStacks ? stackHere().find(isUserCode) : undefined;
    return { content, sent: { node, time, cause, frame } };
  }
}
