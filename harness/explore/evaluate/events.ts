/**
 * Follows a simulated run, and keeps what its nodes handled: each message, request, timer and start, with its sender
 * and the node's status afterwards. A handler that waits for the disk takes several turns, which count as one event.
 * Each kind of system has its own log, because what causes an event differs.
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

/** Times are virtual, since the start of the simulation. */
export interface Handled extends Omit<NodeEvent, 'code'> {
  /** The numbers of its events in the simulated world. */
  readonly turns: number[];
  /** The event that sent the message, or else the last one at this node that was no timer. */
  readonly cause: Handled | undefined;
  /** In an application: the sending of the statement that this event runs, answers or loses. */
  readonly sent?: Sending | undefined;
}

interface Sending extends Pick<Handled, 'node' | 'time' | 'cause'> {
  /** Absent if none of the user's lines was on the stack. */
  readonly frame: StackFrame | undefined;
}

type Fields = Record<string, string>;
type Entry<What extends SimEntry['what']> = Extract<SimEntry, { what: What }>;
type Message = Pick<Handled, 'name' | 'content' | 'cause' | 'sent'>;
type Beginning = Omit<Handled, 'turns' | 'cause'> & Partial<Handled>;

const TEXT_MAX = 300;
const FIELDS_MAX = 30;
/** The messages with which an application's connections come and go. */
const ROUTINE = /^(?:connect|login|close)$/;

/** Whether the harness sent this message or request, to confirm a fault. */
export function isProbe({ content }: Pick<SimEvent, 'content'>): boolean {
  if (!isJsonObject(content)) return false;
  return 'probe' in content || (typeof content['path'] === 'string' && content['path'].startsWith('_/'));
}

export abstract class EventLog implements SimObserver, SimJournal {
  /** In the order of the turns. */
  readonly byTurn = new Map<number, Handled>();
  readonly statements: SavedStatement[] = [];
  protected readonly messages = new Map<number, Message>();
  protected turn = 0;
  readonly #said: { readonly time: number; readonly node: string; readonly words: string }[] = [];
  readonly #stops: Entry<'life'>[] = [];
  #parent = 0;

  /** The nodes' states after this turn of the event. */
  abstract statesAfter(event: Handled, last: number, nodes: readonly string[]): Sighting['states'];
  /** Whether the event is left out among those that led to another. */
  abstract isRoutine(event: Pick<Handled, 'what' | 'name'>): boolean;
  protected abstract describeMessage(entry: Entry<'send'>, cause: Handled | undefined): Partial<Message>;

  event({ time, kind, subject, parent, content }: SimEvent): void {
    this.turn++;
    this.#parent = parent;
    if (kind === EVENT.boot && content === TURN) this.begin({ time, node: subject.name, what: 'start' });
  }

  note(entry: SimEntry): void {
    const { time } = entry;
    switch (entry.what) {
      case 'send':
        this.#noteSend(entry);
        break;
      case 'deliver':
        this.begin({
          time,
          node: entry.to,
          what: 'message',
          from: entry.from,
          ...this.messages.get(entry.id),
        });
        break;
      case 'request':
        if (isProbe({ content: entry })) break;
        this.begin({
          time,
          node: entry.node,
          what: 'request',
          name: entry.path,
          content: textOf(entry.body),
        });
        break;
      case 'reply':
        if (entry.kind !== 'answer' || isProbe({ content: entry })) break;
        this.#said.push({ time, node: entry.node, words: `response to ${entry.path}` });
        break;
      case 'timer':
        this.begin({ time, node: entry.node, what: 'timer' });
        break;
      case 'disk':
        if (entry.action !== 'damage') this.goOn(this.byTurn.get(this.#parent));
        break;
      case 'life':
        if (entry.change === 'down' || entry.change === 'pause') this.#stops.push(entry);
        break;
      case 'state':
      case 'drop':
    }
  }

  /** The innermost line is often a helper that all writes share, so the first line in another file is named too. */
  readonly locateCaller = (): string | undefined => {
    const frames = stackHere().filter(isOfUser);
    const callers = frames.filter(({ file }) => file !== frames[0].file);
    const places = [...frames.slice(0, 1), ...callers.slice(0, 1)].map(
      ({ file, line }) => `${basename(file)}:${line}`,
    );
    return places.length < 2 ? places.at(0) : `${places[0]} (from ${places[1]})`;
  };

  /** The changes of files that these nodes have lost by dying in this time. */
  listLost(nodes: readonly string[], from: number, to: number): string[] {
    const stops = this.#stops.filter(({ node, time }) => nodes.includes(node) && time >= from && time <= to);
    return [...new Set(stops.flatMap(({ lost = [] }) => lost))];
  }

  findStop(node: string, from: number): Entry<'life'> | undefined {
    return this.#stops.find((one) => one.node === node && one.time >= from);
  }

  /** What the node sent last before its first death or pause from this time on, and first after that. */
  aroundStop(node: string, from: number): [string, string] | undefined {
    const stop = this.findStop(node, from)?.time ?? Infinity;
    const own = this.#said.filter((one) => one.node === node);
    const next = own.findIndex(({ time }) => time > stop);
    return next < 1 ? undefined : [own[next - 1].words, own[next].words];
  }

  #noteSend(entry: Entry<'send'>): void {
    const { time, id, from: node, to, message } = entry;
    const name = typeOf(message);
    const cause = this.byTurn.get(this.turn);
    if (!this.isRoutine({ what: 'message', name }))
      this.#said.push({ time, node, words: `${name} to ${to}` });
    this.messages.set(id, { name, cause, ...this.describeMessage(entry, cause) });
  }

  protected begin(about: Beginning): Handled {
    const event = { ...about, turns: [], cause: about.cause };
    this.goOn(event);
    return event;
  }

  protected goOn(event: Handled | undefined): void {
    if (event === undefined || this.byTurn.has(this.turn)) return;
    event.turns.push(this.turn);
    this.byTurn.set(this.turn, event);
  }
}

/** A node keeps its state from event to event, so its last input is the cause of an event that has no other. */
export class ProgramEventLog extends EventLog {
  readonly #lastInput = new Map<string, Handled>();
  readonly #statuses: { readonly turn: number; readonly node: string; readonly status?: Fields }[] = [];

  override note(entry: SimEntry): void {
    super.note(entry);
    const { turn } = this;
    if (entry.what === 'state')
      this.#statuses.push({ turn, node: entry.node, status: fieldsOf(entry.status) });
    if (entry.what === 'life' && entry.change === 'down') this.#statuses.push({ turn, node: entry.node });
  }

  /** A node that the event has ended shows its last status. */
  statesAfter(event: Handled, last: number, nodes: readonly string[]): Sighting['states'] {
    return nodes.map((node) => {
      const own = this.#statuses.filter((one) => one.node === node);
      const at = (turn: number): Fields | undefined => own.findLast((one) => one.turn <= turn)?.status;
      const first = at(node === event.node ? event.turns[0] - 1 : last);
      const status = at(last) ?? first;
      if (status === undefined) return { node, before: {} };
      // After a restart, the difference to the last life shows what the node has forgotten.
      const earlier =
        first ?? own.findLast((one) => one.turn < event.turns[0] && one.status)?.status ?? status;
      const changed = Object.keys({ ...earlier, ...status }).filter((name) => earlier[name] !== status[name]);
      return { node, status, before: Object.fromEntries(changed.map((name) => [name, earlier[name] ?? ''])) };
    });
  }

  readonly isRoutine = (): boolean => false;

  protected describeMessage({ message }: Entry<'send'>): Partial<Message> {
    return { content: textOf(message) };
  }

  protected override begin(about: Beginning): Handled {
    const event = super.begin({ ...about, cause: about.cause ?? this.#lastInput.get(about.node) });
    if (event.what !== 'timer') this.#lastInput.set(event.node, event);
    return event;
  }
}

/** Databases handle statements too. Requests have nothing to do with each other, so only a sender is a cause. */
export class ApplicationEventLog extends EventLog {
  readonly #readsStacks: boolean;

  constructor(readsStacks: boolean) {
    super();
    this.#readsStacks = readsStacks;
  }

  override event(event: SimEvent): void {
    super.event(event);
    const before = event.kind === EVENT.disk ? this.byTurn.get(event.parent) : undefined;
    if (before?.node === event.subject.name) this.goOn(before);
  }

  override note(entry: SimEntry): void {
    super.note(entry);
    if (entry.what !== 'drop' || entry.why !== 'lost') return;
    const { time, to, from, id } = entry;
    this.begin({ time, node: to, what: 'loss', from, ...this.messages.get(id) });
  }

  readonly statesAfter = (): Sighting['states'] => [];

  /** The first words of a restarted instance are only its driver's greeting. */
  override aroundStop(node: string, from: number): [string, string] | undefined {
    return this.findStop(node, from)?.change === 'down' ? undefined : super.aroundStop(node, from);
  }

  isRoutine({ what, name = '' }: Pick<Handled, 'what' | 'name'>): boolean {
    return what === 'message' && ROUTINE.test(name);
  }

  protected describeMessage(entry: Entry<'send'>, cause: Handled | undefined): Partial<Message> {
    const { time, from: node, message, replyTo } = entry;
    const content = isJsonObject(message) ? message['text'] : undefined;
    if (typeof content !== 'string') return {};
    if (replyTo !== undefined) return { content, sent: this.messages.get(replyTo)?.sent };
    const frame = this.#readsStacks ? stackHere().find(isOfUser) : undefined;
    return { content, sent: { node, time, cause, frame } };
  }
}

function isOfUser(frame: StackFrame): boolean {
  return isAbsolute(frame.file) && !isOfHarness(frame) && !isOfPackage(frame);
}

function textOf(value: Json): string {
  const text = JSON.stringify(value);
  return text.length > TEXT_MAX ? `${text.slice(0, TEXT_MAX)}…` : text;
}

function fieldsOf(status: Readonly<Record<string, Json | undefined>>): Fields {
  const fields = Object.entries(status).slice(0, FIELDS_MAX);
  return Object.fromEntries(
    fields.flatMap(([name, value]) => (value === undefined ? [] : [[name, textOf(value)]])),
  );
}
