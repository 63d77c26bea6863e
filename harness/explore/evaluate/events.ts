/**
 * Follows a simulated run, and keeps what its nodes handled: each message, request, timer and start, with its sender
 * and the node's status afterwards. A handler that waits for the disk takes several turns, which count as one event.
 *
 * In an application, databases handle statements too. Its requests have nothing to do with each other, so only what has
 * sent a message counts as its cause.
 */
import { isAbsolute } from 'node:path';
import { isJsonObject, type Json } from '../../base/json.ts';
import { isOfHarness, isOfPackage, stackHere, type StackFrame } from '../../base/stack.ts';
import type { SavedStatement } from '../../history/external/statement.ts';
import { typeOf } from '../../node/message-type.ts';
import type { SimEvent } from '../../runtimes/sim/event-queue.ts';
import type { SimEntry, SimObserver } from '../../runtimes/sim/observer.ts';
import { EVENT, TURN, type SimJournal } from '../../runtimes/sim/world.ts';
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

const TEXT_MAX = 300;
const FIELDS_MAX = 30;
/** The messages with which an application's connections come and go. */
const ROUTINE = /^(?:connect|login|close)$/;

/** Whether the harness sent this message or request, to confirm a fault. */
export function isProbe({ content }: Pick<SimEvent, 'content'>): boolean {
  if (!isJsonObject(content)) return false;
  return 'probe' in content || (typeof content['path'] === 'string' && content['path'].startsWith('_/'));
}

export class EventLog implements SimObserver, SimJournal {
  /** In the order of the turns. */
  readonly byTurn = new Map<number, Handled>();
  readonly statements: SavedStatement[] = [];
  readonly #messages = new Map<number, Pick<Handled, 'name' | 'content' | 'cause' | 'sent'>>();
  readonly #lastInput = new Map<string, Handled>();
  readonly #statuses: { readonly turn: number; readonly node: string; readonly status?: Fields }[] = [];
  readonly #said: { readonly time: number; readonly node: string; readonly words: string }[] = [];
  readonly #stops: Extract<SimEntry, { what: 'life' }>[] = [];
  #turn = 0;
  #parent = 0;
  readonly isApplication: boolean;
  readonly #readsStacks: boolean;

  constructor({ isApplication = false, readsStacks = false }) {
    this.isApplication = isApplication;
    this.#readsStacks = readsStacks;
  }

  event({ time, kind, subject, parent, content }: SimEvent): void {
    this.#turn++;
    this.#parent = parent;
    const node = subject.name;
    if (kind === EVENT.boot && content === TURN) this.#begin({ time, node, what: 'start' });
    const before = this.isApplication && kind === EVENT.disk ? this.byTurn.get(parent) : undefined;
    if (before?.node === node) this.#goOn(before);
  }

  note(entry: SimEntry): void {
    const { time } = entry;
    switch (entry.what) {
      case 'send':
        this.#noteSend(entry);
        break;
      case 'deliver':
        this.#begin({
          time,
          node: entry.to,
          what: 'message',
          from: entry.from,
          ...this.#messages.get(entry.id),
        });
        break;
      case 'request':
        if (!isProbe({ content: entry }))
          this.#begin({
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
        this.#begin({ time, node: entry.node, what: 'timer' });
        break;
      case 'disk':
        if (entry.action !== 'damage') this.#goOn(this.byTurn.get(this.#parent));
        break;
      case 'life':
        if (entry.change === 'down' || entry.change === 'pause') this.#stops.push(entry);
        if (entry.change === 'down') this.#statuses.push({ turn: this.#turn, node: entry.node });
        break;
      case 'state':
        this.#statuses.push({ turn: this.#turn, node: entry.node, status: fieldsOf(entry.status) });
        break;
      case 'drop':
        if (this.isApplication && entry.why === 'lost')
          this.#begin({
            time,
            node: entry.to,
            what: 'loss',
            from: entry.from,
            ...this.#messages.get(entry.id),
          });
    }
  }

  /** The nodes' states after this turn of the event. A node that the event has ended shows its last status. */
  statesAfter(event: Handled, last: number, nodes: readonly string[]): Sighting['states'] {
    if (this.isApplication) return [];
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

  findStop(node: string, from: number): Extract<SimEntry, { what: 'life' }> | undefined {
    return this.#stops.find((one) => one.node === node && one.time >= from);
  }

  /** What the node sent last before its first death or pause from this time on, and first after that. */
  aroundStop(node: string, from: number): [string, string] | undefined {
    const { time: stop = Infinity, change } = this.findStop(node, from) ?? {};
    // The first words of a restarted instance are only its driver's greeting.
    if (this.isApplication && change === 'down') return undefined;
    const own = this.#said.filter((one) => one.node === node);
    const next = own.findIndex(({ time }) => time > stop);
    return next < 1 ? undefined : [own[next - 1].words, own[next].words];
  }

  /** Whether the event is left out among those that led to another. */
  isRoutine({ what, name = '' }: Pick<Handled, 'what' | 'name'>): boolean {
    return this.isApplication && what === 'message' && ROUTINE.test(name);
  }

  #noteSend({ time, id, from: node, to, message, replyTo }: Extract<SimEntry, { what: 'send' }>): void {
    const name = typeOf(message);
    const cause = this.byTurn.get(this.#turn);
    const text = this.isApplication && isJsonObject(message) ? message['text'] : undefined;
    if (!this.isRoutine({ what: 'message', name }))
      this.#said.push({ time, node, words: `${name} to ${to}` });
    if (typeof text !== 'string') {
      this.#messages.set(id, { name, cause, ...(!this.isApplication && { content: textOf(message) }) });
      return;
    }
    const sent =
      replyTo === undefined
        ? { node, time, cause, frame: this.#readsStacks ? stackHere().find(isOfUser) : undefined }
        : this.#messages.get(replyTo)?.sent;
    this.#messages.set(id, { name, content: text, cause, sent });
  }

  #begin(about: Omit<Handled, 'turns' | 'cause'> & Partial<Handled>): void {
    const event = { ...about, turns: [], cause: about.cause ?? this.#lastInput.get(about.node) };
    if (event.what !== 'timer' && !this.isApplication) this.#lastInput.set(event.node, event);
    this.#goOn(event);
  }

  #goOn(event: Handled | undefined): void {
    if (event === undefined || this.byTurn.has(this.#turn)) return;
    event.turns.push(this.#turn);
    this.byTurn.set(this.#turn, event);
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
