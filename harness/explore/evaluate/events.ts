/**
 * Observes a simulated run, and logs each event that a node handles (a message, a request, a timer or its own start)
 * with the event that caused it. witness.ts reads the log to tell the user how a failure came about.
 *
 * The simulator runs one small event at a time. Here such an event is called a *turn*, and turns are numbered from 1.
 * A handler that waits for the disk continues in a later turn, so one `HandledEvent` can span several turns.
 *
 * Node programs and external systems (servers and applications) each have their own subclass of `EventLog`, because
 * they differ in what counts as the cause of an event. All times are virtual nanoseconds since the simulation began.
 */
import { basename, isAbsolute } from 'node:path';
import { isJsonObject, type Json } from '../../base/json.ts';
import { isOfHarness, isOfPackage, stackHere, type StackFrame } from '../../base/stack.ts';
import type { SavedStatement } from '../../history/external/statement.ts';
import { typeOf } from '../../node/message-type.ts';
import type { SimEvent } from '../../simulator/event-queue.ts';
import type { SimEntry, SimObserver } from '../../simulator/observer.ts';
import { EVENT, TURN, type SimJournal } from '../../simulator/world.ts';
import type { NodeEvent, Sighting } from '../../store/diagnosis.ts';

export interface HandledEvent extends Omit<NodeEvent, 'code'> {
  /** The numbers of the turns in which the node worked on this event, in order. */
  readonly turns: number[];
  /** For a message, the event during which it was sent. `ProgramEventLog` also gives other events a cause. */
  readonly cause: HandledEvent | undefined;
  /** If this event is a database statement, its reply, or the loss of either: where the statement was sent. */
  readonly sent?: StatementOrigin | undefined;
}

/** The instance that sent a statement, the time, and the event that the instance was handling then. */
export interface StatementOrigin extends Pick<HandledEvent, 'node' | 'time' | 'cause'> {
  /** The innermost line of the user's code on the stack. Undefined if there was none, or if stacks are not read. */
  readonly frame: StackFrame | undefined;
}

export interface EventLogOptions {
  /** Whether to take a stack trace for each statement, which finds the line that sent it but slows the run down. */
  readonly readsStacks: boolean;
}

type Entry<What extends SimEntry['what']> = Extract<SimEntry, { what: What }>;
/** What is known about a message when it is sent. These fields go into the event in which the message arrives. */
type SentMessage = Pick<HandledEvent, 'name' | 'content' | 'cause' | 'sent'>;
type NewEvent = Omit<HandledEvent, 'turns' | 'cause'> & Partial<Pick<HandledEvent, 'cause'>>;
/** The fields of a node's status, each as JSON text. */
type StatusFields = Record<string, string>;

/** A message or a response that a node has sent, with a description such as `vote to n2`. */
interface Output {
  readonly time: number;
  readonly node: string;
  readonly description: string;
}

/** Reports quote messages and statuses. These limits keep a large value from filling the page. */
const TEXT_LENGTH_MAX = 300;
const STATUS_FIELDS_MAX = 30;
/** The types of the messages that only open or close a connection of an external system. */
const CONNECTION_MESSAGES: readonly string[] = ['connect', 'login', 'close'];
/** The paths of the harness's own requests to a node begin with this. */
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
  protected readonly messagesById = new Map<number, SentMessage>();
  protected currentTurn = 0;
  /** The turn that scheduled the current turn. */
  #parentTurn = 0;
  readonly #outputs: Output[] = [];
  /** Each death and each pause of a node. */
  readonly #stops: Entry<'life'>[] = [];

  /** The status of each node after `lastTurn`, and the earlier values of the fields that the event changed. */
  abstract listStatesAfter(
    event: HandledEvent,
    lastTurn: number,
    nodes: readonly string[],
  ): Sighting['states'];
  /** Whether the event says so little that a report leaves it out of a chain of causes. */
  abstract isRoutine(event: Pick<HandledEvent, 'what' | 'name'>): boolean;
  protected abstract describeMessage(
    entry: Entry<'send'>,
    cause: HandledEvent | undefined,
  ): Partial<SentMessage>;

  event({ time, kind, subject, parent, content }: SimEvent): void {
    this.currentTurn++;
    this.#parentTurn = parent;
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
        this.#outputs.push({ time, node: entry.node, description: `response to ${entry.path}` });
        break;
      case 'timer':
        this.beginEvent({ time, node: entry.node, what: 'timer' });
        break;
      case 'disk':
        // The end of a disk operation resumes the handler that began it. `damage` is a fault, and resumes nothing.
        if (entry.action !== 'damage') this.addCurrentTurnTo(this.byTurn.get(this.#parentTurn));
        break;
      case 'life':
        if (entry.change === 'down' || entry.change === 'pause') this.#stops.push(entry);
        break;
      case 'state':
      case 'drop':
    }
  }

  /**
   * Names the user's line that is running now, such as `log.ts:12 (from raft.ts:80)`. The innermost line is often in a
   * helper that all writes share, so the first caller in another file is named too.
   */
  readonly locateCaller = (): string | undefined => {
    const frames = stackHere().filter(isUserCode);
    const innermost = frames.at(0);
    if (innermost === undefined) return undefined;
    const caller = frames.find(({ file }) => file !== innermost.file);
    return caller === undefined
      ? formatFrame(innermost)
      : `${formatFrame(innermost)} (from ${formatFrame(caller)})`;
  };

  /** Describes the unsynced changes of files that these nodes lost by dying between the two times. */
  listLostWrites(nodes: readonly string[], fromNs: number, toNs: number): string[] {
    const stops = this.#stops.filter(({ node }) => nodes.includes(node));
    const stopsInRange = stops.filter(({ time }) => time >= fromNs && time <= toNs);
    return [...new Set(stopsInRange.flatMap(({ lost = [] }) => lost))];
  }

  /** The node's first death or pause from this time on. */
  findStop(node: string, fromNs: number): Entry<'life'> | undefined {
    return this.#stops.find((stop) => stop.node === node && stop.time >= fromNs);
  }

  /** The node's last output before its next stop, and its first output after it. Undefined if either is missing. */
  findOutputsAroundStop(node: string, fromNs: number): [before: string, after: string] | undefined {
    const stopNs = this.findStop(node, fromNs)?.time ?? Infinity;
    const outputs = this.#outputs.filter((output) => output.node === node);
    const afterIndex = outputs.findIndex(({ time }) => time > stopNs);
    return afterIndex < 1
      ? undefined
      : [outputs[afterIndex - 1].description, outputs[afterIndex].description];
  }

  #noteSend(entry: Entry<'send'>): void {
    const { time, id, from: node, to, message } = entry;
    const name = typeOf(message);
    const cause = this.byTurn.get(this.currentTurn);
    if (!this.isRoutine({ what: 'message', name }))
      this.#outputs.push({ time, node, description: `${name} to ${to}` });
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

/** The status that a node has from this turn on. `status` is absent if the node has died. */
interface StatusChange {
  readonly turn: number;
  readonly node: string;
  readonly status?: StatusFields;
}

/**
 * The log of a node program. A node keeps its state from event to event. So if no other event has sent an event, as
 * with a timer, its cause is the node's latest input: its last message, request or start.
 */
export class ProgramEventLog extends EventLog {
  readonly #latestInputByNode = new Map<string, HandledEvent>();
  readonly #statusChanges: StatusChange[] = [];

  override note(entry: SimEntry): void {
    super.note(entry);
    const turn = this.currentTurn;
    if (entry.what === 'state')
      this.#statusChanges.push({ turn, node: entry.node, status: formatStatus(entry.status) });
    if (entry.what === 'life' && entry.change === 'down')
      this.#statusChanges.push({ turn, node: entry.node });
  }

  listStatesAfter(event: HandledEvent, lastTurn: number, nodes: readonly string[]): Sighting['states'] {
    const [firstTurn] = event.turns;
    return nodes.map((node) => {
      const changes = this.#statusChanges.filter((change) => change.node === node);
      const findStatusAfter = (turn: number): StatusFields | undefined =>
        changes.findLast((change) => change.turn <= turn)?.status;
      // The event can change only the status of its own node.
      const statusBefore = findStatusAfter(node === event.node ? firstTurn - 1 : lastTurn);
      // If the event has killed its node, the report shows the last status that the node had.
      const status = findStatusAfter(lastTurn) ?? statusBefore;
      if (status === undefined) return { node, before: {} };
      // If the event is a restart, a comparison with the status before the death shows what the node has forgotten.
      const statusBeforeDeath = changes.findLast(
        (change) => change.turn < firstTurn && change.status,
      )?.status;
      return { node, status, before: pickChangedFields(statusBefore ?? statusBeforeDeath ?? status, status) };
    });
  }

  isRoutine(): boolean {
    return false;
  }

  protected describeMessage({ message }: Entry<'send'>): Partial<SentMessage> {
    return { content: toShortJson(message) };
  }

  protected override beginEvent(fields: NewEvent): HandledEvent {
    const event = super.beginEvent({
      ...fields,
      cause: fields.cause ?? this.#latestInputByNode.get(fields.node),
    });
    if (event.what !== 'timer') this.#latestInputByNode.set(event.node, event);
    return event;
  }
}

/**
 * The log of a server or an application. A database counts as a node here, and statements and their replies are
 * messages. Successive requests to an instance have nothing to do with each other, so only a message has a cause.
 */
export class ExternalEventLog extends EventLog {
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

  /** An external system does not report a status to the simulator. */
  listStatesAfter(): Sighting['states'] {
    return [];
  }

  /** Only for a pause. After a restart, an instance first sends its driver's greeting, which tells the user nothing. */
  override findOutputsAroundStop(node: string, fromNs: number): [before: string, after: string] | undefined {
    return this.findStop(node, fromNs)?.change === 'down'
      ? undefined
      : super.findOutputsAroundStop(node, fromNs);
  }

  isRoutine({ what, name = '' }: Pick<HandledEvent, 'what' | 'name'>): boolean {
    return what === 'message' && CONNECTION_MESSAGES.includes(name);
  }

  protected describeMessage(entry: Entry<'send'>, cause: HandledEvent | undefined): Partial<SentMessage> {
    const { time, from: node, message, replyTo } = entry;
    const content = isJsonObject(message) ? message['text'] : undefined;
    if (typeof content !== 'string') return {};
    if (replyTo !== undefined) return { content, sent: this.messagesById.get(replyTo)?.sent };
    const frame = this.#readsStacks ? stackHere().find(isUserCode) : undefined;
    return { content, sent: { node, time, cause, frame } };
  }
}

function isUserCode(frame: StackFrame): boolean {
  return isAbsolute(frame.file) && !isOfHarness(frame) && !isOfPackage(frame);
}

function formatFrame({ file, line }: StackFrame): string {
  return `${basename(file)}:${line}`;
}

function toShortJson(value: Json): string {
  const text = JSON.stringify(value);
  return text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX)}…` : text;
}

function formatStatus(status: Readonly<Record<string, Json | undefined>>): StatusFields {
  const fields = Object.entries(status).slice(0, STATUS_FIELDS_MAX);
  return Object.fromEntries(
    fields.flatMap(([name, value]) => (value === undefined ? [] : [[name, toShortJson(value)]])),
  );
}

/** The old values of the fields that differ. A field that is new has an empty text. */
function pickChangedFields(before: StatusFields, after: StatusFields): StatusFields {
  const changed = Object.keys({ ...before, ...after }).filter((name) => before[name] !== after[name]);
  return Object.fromEntries(changed.map((name) => [name, before[name] ?? '']));
}
