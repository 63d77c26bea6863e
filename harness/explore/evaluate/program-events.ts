/**
 * The event log of a node program. Besides the events, it records each node's *status*: the fields that the program
 * reports about itself, such as its role.
 *
 * A node keeps its state from event to event. So an event without a sender, such as a timer, gets the node's latest
 * input as its cause: its last message, request or start.
 */
import type { Json } from '../../base/json.ts';
import type { SimEntry } from '../../simulator/observer.ts';
import type { EventInContext } from '../../store/diagnosis.ts';
import {
  type Entry,
  type HandledEvent,
  type NewEvent,
  type SentMessage,
  EventLog,
  toShortJson,
} from './events.ts';

/** Reports quote statuses. This limit keeps a large status from filling the page. */
const STATUS_FIELDS_MAX = 30;

type StatusFields = Record<string, string>;

interface StatusChange {
  readonly turn: number;
  readonly node: string;
  /** Undefined if the node has died. */
  readonly status: StatusFields | undefined;
}

export class ProgramEventLog extends EventLog {
  readonly describesRestarts = true;
  readonly #latestInputByNode = new Map<string, HandledEvent>();
  readonly #statusChanges: StatusChange[] = [];

  override note(entry: SimEntry): void {
    super.note(entry);
    const turn = this.currentTurn;
    if (entry.what === 'state')
      this.#statusChanges.push({ turn, node: entry.node, status: formatStatus(entry.status) });
    if (entry.what === 'life' && entry.change === 'down')
      this.#statusChanges.push({ turn, node: entry.node, status: undefined });
  }

  listStatesAfter(event: HandledEvent, lastTurn: number, nodes: readonly string[]): EventInContext['states'] {
    return nodes.map((node) => {
      const changes = this.#statusChanges.filter((change) => change.node === node);
      if (node === event.node) return { node, ...compareStatus(changes, event.turns[0], lastTurn) };
      // An event changes only the status of its own node.
      const status = findStatusAfter(changes, lastTurn);
      return status === undefined ? { node, before: {} } : { node, status, before: {} };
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

function compareStatus(
  changes: readonly StatusChange[],
  firstTurn: number,
  lastTurn: number,
): { status?: StatusFields; before: StatusFields } {
  // If the event has killed the node, the report shows the last status that the node had.
  const status = findStatusAfter(changes, lastTurn) ?? findStatusAfter(changes, firstTurn - 1);
  if (status === undefined) return { before: {} };
  // Deaths are skipped here. So for a restart, the comparison shows what the node has forgotten.
  const previous = changes.findLast((change) => change.turn < firstTurn && change.status !== undefined);
  return { status, before: pickChangedFields(previous?.status ?? status, status) };
}

function findStatusAfter(changes: readonly StatusChange[], turn: number): StatusFields | undefined {
  return changes.findLast((change) => change.turn <= turn)?.status;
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
