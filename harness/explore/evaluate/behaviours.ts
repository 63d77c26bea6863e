/**
 * Observes a simulated run, and reduces it to a set of numbers, its *features*. Each feature is the hash of a behaviour
 * and of roughly how often it occurred, such as "a `vote` message reached a leader, a few times". If no run has had a
 * new feature for a long time, the search has probably seen everything that its scenarios can show.
 *
 * Nothing here knows a particular target. The behaviours come from what any program reveals: the types of its messages,
 * the roles in its status, the order of its log events, and the outcomes of its operations.
 */
import { FNV_BASIS, fnv1a } from '../../base/fnv.ts';
import type { Json } from '../../base/json.ts';
import { isClient } from '../../history/operation.ts';
import { readMessageType } from '../../node/message-type.ts';
import type { NodeId, NodeStatus } from '../../node/program.ts';
import type { SimEntry, SimObserver } from '../../simulator/observer.ts';
import type { SimulatedRun } from './simulate.ts';

/** The lowest count of each bucket: rarely, a few times, often. With exact counts, every run would look new. */
const BUCKET_MINIMUMS = [1, 4, 32];
/** The first characters of an error identify its kind. The names and values further on vary. */
const ERROR_PREFIX_LENGTH = 24;
const LEADER_ROLES: ReadonlySet<string> = new Set(['leader', 'primary']);

export class Behaviours implements SimObserver {
  readonly rolesOnly = true;
  readonly #counts = new Map<string, number>();
  readonly #messageTypes = new Map<number, string>();
  readonly #statuses = new Map<NodeId, NodeStatus>();
  #latestLeader: NodeId | undefined;

  note(entry: SimEntry): void {
    switch (entry.what) {
      case 'send':
        this.#messageTypes.set(entry.id, readMessageType(entry.message));
        break;
      case 'deliver':
        this.#count(`${this.#takeMessageType(entry.id)} to ${this.#getRole(entry.to)}`);
        break;
      case 'drop':
        this.#count(`${this.#takeMessageType(entry.id)} ${entry.why}`);
        break;
      case 'life':
        this.#count(`${entry.change} as ${this.#getRole(entry.node)}`);
        break;
      case 'reply':
        this.#count(`${entry.path} ${entry.kind} by ${this.#getRole(entry.node)}`);
        break;
      case 'disk':
        if (entry.error !== undefined) this.#count(`${entry.action} failed as ${this.#getRole(entry.node)}`);
        break;
      case 'state':
        this.#noteStatus(entry.node, entry.status);
        break;
      case 'timer':
      case 'request':
        break;
    }
  }

  /** Adds the behaviours in the logs and the history, and returns all features. Call it once, after the run. */
  listFeatures({ history, logs }: SimulatedRun): number[] {
    for (const log of Object.values(logs)) {
      let previousEvent = '';
      for (const { event } of log) {
        this.#count(`${previousEvent} then ${event}`);
        previousEvent = event;
      }
    }
    for (const entry of history) {
      if (entry.type === 'invoke' || !isClient(entry)) continue;
      const { type, f, error } = entry;
      this.#count(`${f} ${type} ${error === undefined ? '' : classifyError(error)}`);
    }
    return [...this.#counts].map(([behaviour, count]) => hashFeature(behaviour, count));
  }

  #noteStatus(node: NodeId, status: NodeStatus): void {
    const previous = this.#statuses.get(node);
    this.#statuses.set(node, status);
    const { role = '', epoch = 0 } = status;
    if (previous?.role === role && previous.epoch === epoch) return;
    const epochDirection = Math.sign(epoch - (previous?.epoch ?? 0));
    this.#count(`${previous?.role ?? ''} becomes ${role} ${epochDirection}`);
    if (!isLeader(status)) return;
    if (this.#latestLeader !== node) this.#count('leader changes');
    this.#latestLeader = node;
    const leaderCount = [...this.#statuses.values()].filter(isLeader).length;
    this.#count(`${leaderCount} lead at once`);
  }

  #count(behaviour: string): void {
    this.#counts.set(behaviour, (this.#counts.get(behaviour) ?? 0) + 1);
  }

  #getRole(node: NodeId): string {
    return this.#statuses.get(node)?.role ?? '';
  }

  #takeMessageType(id: number): string {
    const type = this.#messageTypes.get(id) ?? '';
    this.#messageTypes.delete(id);
    return type;
  }
}

function isLeader({ role = '' }: NodeStatus): boolean {
  return LEADER_ROLES.has(role);
}

/** The beginning of the error without its numbers. For example, `timeout after 500 ms` becomes `timeout after # ms`. */
function classifyError(error: Json): string {
  const text = typeof error === 'string' ? error : JSON.stringify(error);
  return text.slice(0, ERROR_PREFIX_LENGTH).replaceAll(/\d+/g, '#');
}

function hashFeature(behaviour: string, count: number): number {
  const bucket = BUCKET_MINIMUMS.findLastIndex((minimum) => count >= minimum);
  return fnv1a(behaviour, FNV_BASIS ^ bucket);
}
