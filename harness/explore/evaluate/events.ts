/**
 * Observes a simulated run, and logs each event that a node handles (a message, a request, a timer or its own start)
 * with the event that caused it, so that a report can tell how a failure came about.
 *
 * Node programs and external systems each have their own subclass, because they differ in what counts as the cause of
 * an event. All times are virtual nanoseconds since the simulation began.
 */
import { basename, isAbsolute } from 'node:path';
import { type Json, isJsonObject } from '../../base/json.ts';
import { type StackFrame, isOfHarness, isOfPackage, stackHere } from '../../base/stack.ts';
import type { SavedStatement } from '../../history/external/statement.ts';
import { readMessageType } from '../../node/message-type.ts';
import type { SimEvent } from '../../simulator/event-queue.ts';
import type { SimEntry, SimObserver } from '../../simulator/observer.ts';
import { type SimJournal, EVENT, TURN } from '../../simulator/world.ts';
import type { NodeEvent, EventInContext } from '../../store/diagnosis.ts';

export interface HandledEvent extends Omit<NodeEvent, 'code'> {
  readonly turns: number[];
  /** For a message, the event during which it was sent. `ProgramEventLog` also gives other events a cause. */
  readonly cause: HandledEvent | undefined;
  /** If this event is a database statement, its reply, or the loss of either: where the statement was sent. */
  readonly sent?: StatementOrigin | undefined;
}

export interface StatementOrigin extends Pick<HandledEvent, 'node' | 'time' | 'cause'> {
  /** The innermost line of the user's code on the stack. Undefined if there was none, or if stacks are not read. */
  readonly frame: StackFrame | undefined;
}

export type Entry<What extends SimEntry['what']> = Extract<SimEntry, { what: What }>;
export type SentMessage = Pick<HandledEvent, 'name' | 'content' | 'cause' | 'sent'>;
export type NewEvent = Omit<HandledEvent, 'turns' | 'cause'> & Partial<Pick<HandledEvent, 'cause'>>;

/** Reports quote messages and statuses. This limit keeps a large value from filling the page. */
const TEXT_LENGTH_MAX = 300;
const PROBE_PATH_PREFIX = '_/';

/** Whether this is a probe: a message or request that the harness sends to confirm a fault. */
export function isProbe({ content }: Pick<SimEvent, 'content'>): boolean {
  if (!isJsonObject(content)) return false;
  const { path } = content;
  return 'probe' in content || (typeof path === 'string' && path.startsWith(PROBE_PATH_PREFIX));
}

/** The simulator calls `event` when a turn begins, and `note` for everything that happens during the turn. */
export abstract class EventLog implements SimObserver, SimJournal {
  /** The event that a node handled in each turn, in the order of the turns. Turns of the harness have no entry. */
  readonly byTurn = new Map<number, HandledEvent>();
  /** The simulator adds an application's statements to this list. */
  readonly statements: SavedStatement[] = [];
  readonly stops: Entry<'life'>[] = [];
  /** The messages and responses that nodes have sent, each with a description such as `vote to n2`. */
  readonly outputs: { readonly time: number; readonly node: string; readonly description: string }[] = [];
  /** Whether a report should quote a node's first output after a restart. */
  abstract readonly describesRestarts: boolean;
  protected readonly messagesById = new Map<number, SentMessage>();
  protected currentTurn = 0;
  #parentTurn = 0;

  /** The status of each node after `lastTurn`, and the earlier values of the fields that the event changed. */
  abstract listStatesAfter(
    event: HandledEvent,
    lastTurn: number,
    nodes: readonly string[],
  ): EventInContext['states'];
  /** Whether the event is so uninformative that a report leaves it out of a chain of causes. */
  abstract isRoutine(event: Pick<HandledEvent, 'what' | 'name'>): boolean;
  protected abstract describeMessage(
    entry: Entry<'send'>,
    cause: HandledEvent | undefined,
  ): Partial<SentMessage>;

  event({ time, kind, subject, parent, content }: SimEvent): void {
    this.currentTurn++;
    this.#parentTurn = parent;
    // A boot event with the content `TURN` is the turn in which the program's own code begins to run.
    const startsProgram = kind === EVENT.boot && content === TURN;
    if (startsProgram) this.beginEvent({ time, node: subject.name, what: 'start' });
  }

  note(entry: SimEntry): void {
    const { time } = entry;
    switch (entry.what) {
      case 'send':
        this.#noteSend(entry);
        break;
      case 'deliver': {
        const { to, from, id } = entry;
        this.beginEvent({ time, node: to, what: 'message', from, ...this.messagesById.get(id) });
        break;
      }
      case 'request': {
        if (isProbe({ content: entry })) break;
        const { node, path, body } = entry;
        this.beginEvent({ time, node, what: 'request', name: path, content: toShortJson(body) });
        break;
      }
      case 'reply':
        if (entry.kind !== 'answer' || isProbe({ content: entry })) break;
        this.outputs.push({ time, node: entry.node, description: `response to ${entry.path}` });
        break;
      case 'timer':
        this.beginEvent({ time, node: entry.node, what: 'timer' });
        break;
      case 'disk':
        // The end of a disk operation resumes the handler that began it. `damage` is a fault, and resumes nothing.
        if (entry.action !== 'damage') this.addCurrentTurnTo(this.byTurn.get(this.#parentTurn));
        break;
      case 'life':
        if (entry.change === 'down' || entry.change === 'pause') this.stops.push(entry);
        break;
      case 'state':
      case 'drop':
    }
  }

  /**
   * The simulated disk calls this, to say later where a lost write came from. It names the user's line that is running,
   * such as `log.ts:12 (from raft.ts:80)`. The innermost line is often in a helper that all writes share, so the first
   * caller in another file is named too.
   */
  readonly locateCaller = (): string | undefined => {
    const frames = stackHere().filter(isUserCode);
    const innermost = frames.at(0);
    if (innermost === undefined) return undefined;
    const caller = frames.find(({ file }) => file !== innermost.file);
    const origin = caller === undefined ? '' : ` (from ${formatFrame(caller)})`;
    return formatFrame(innermost) + origin;
  };

  #noteSend(entry: Entry<'send'>): void {
    const { time, id, from: node, to, message } = entry;
    const name = readMessageType(message);
    const cause = this.byTurn.get(this.currentTurn);
    if (!this.isRoutine({ what: 'message', name }))
      this.outputs.push({ time, node, description: `${name} to ${to}` });
    this.messagesById.set(id, { name, cause, ...this.describeMessage(entry, cause) });
  }

  protected beginEvent(fields: NewEvent): HandledEvent {
    const event = { ...fields, turns: [], cause: fields.cause };
    this.addCurrentTurnTo(event);
    return event;
  }

  /** A turn belongs to one event only, so this does nothing if another event has the current turn already. */
  protected addCurrentTurnTo(event: HandledEvent | undefined): void {
    if (event === undefined || this.byTurn.has(this.currentTurn)) return;
    event.turns.push(this.currentTurn);
    this.byTurn.set(this.currentTurn, event);
  }
}

export function isUserCode(frame: StackFrame): boolean {
  return isAbsolute(frame.file) && !isOfHarness(frame) && !isOfPackage(frame);
}

function formatFrame({ file, line }: StackFrame): string {
  return `${basename(file)}:${line}`;
}

export function toShortJson(value: Json): string {
  const text = JSON.stringify(value);
  return text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX)}…` : text;
}
