/**
 * The contract of an observer: it sees everything that happens between and inside simulated nodes, as it happens.
 * Traces and the search for new behaviours use it. An observer draws no random numbers and changes nothing, so a run is
 * the same with and without one.
 */
import { equal, type Json } from '../base/json.ts';
import type { SavedStatement } from '../history/external/statement.ts';
import type { NodeId, NodeStatus } from '../node/program.ts';

export type LossReason =
  | 'cut'
  | 'lost'
  | 'reset'
  | 'overflow'
  | 'down'
  /** The receiver had forgotten the connection, or had died without the sender noticing. */
  | 'orphaned'
  /** There was no connection, and none could be made. */
  | 'unconnected'
  | 'damaged';

type MessageEntry = { readonly id: number; readonly from: NodeId; readonly to: NodeId };
type RequestEntry = { readonly id: number; readonly node: NodeId; readonly path: string };

/** An event. `time` is in virtual nanoseconds since the start of the simulation, which precedes the test. */
export type SimEntry = { readonly time: number } &
  /** A message was sent. Each copy has its own `id`. In a database's reply, `replyTo` is the statement's `id`. */
  (
    | (MessageEntry & { readonly what: 'send'; readonly message: Json; readonly replyTo?: number })
    | (MessageEntry & { readonly what: 'deliver' })
    | (MessageEntry & { readonly what: 'drop'; readonly why: LossReason })
    | { readonly what: 'timer'; readonly node: NodeId }
    /** A disk operation ended, with `bytes` if it has a size and `error` if it failed. `damage` is a fault. */
    | {
        readonly what: 'disk';
        readonly node: NodeId;
        readonly action: 'read' | 'sync' | 'replace' | 'remove' | 'damage';
        readonly file: string;
        readonly bytes?: number;
        readonly error?: string;
      }
    /** A client's request arrived, or its answer left. `id` identifies the request at that node. */
    | (RequestEntry & { readonly what: 'request'; readonly body: Json })
    | (RequestEntry & {
        readonly what: 'reply';
        readonly kind: 'answer' | 'refused' | 'lost';
        /** The answer, or the error. */
        readonly answer: Json;
      })
    /**
     * The node started, died, paused or resumed, or one of its faults changed. `reason` describes the new state of its
     * clock, disk, speed or descriptors.
     */
    | {
        readonly what: 'life';
        readonly node: NodeId;
        readonly change:
          | 'boot'
          | 'up'
          | 'down'
          | 'pause'
          | 'resume'
          | 'clock'
          | 'disk'
          | 'slow'
          | 'descriptors';
        readonly reason?: string;
        /** The changes of files that a power failure has undone. */
        readonly lost?: readonly string[];
      }
    | { readonly what: 'state'; readonly node: NodeId; readonly status: NodeStatus }
  );

/** Entries share their messages with the simulation, so an observer must copy what it wants to keep. */
export interface SimObserver {
  /** If true, a `state` has only role and epoch. Comparing and copying whole statuses slows a run down. */
  readonly rolesOnly?: boolean;
  /** If present, the run adds the statements of an application to this list. */
  readonly statements?: SavedStatement[];
  /** Names the user's lines that are running now. If present, a lost write says where it was made. */
  readonly locateCaller?: () => string | undefined;
  note(entry: SimEntry): void;
}

/** Compares field by field, because this runs after every event of an observed node and the status seldom changes. */
export function isSameStatus(status: NodeStatus, before: NodeStatus | undefined): boolean {
  if (before === undefined) return false;
  for (const name in status) if (!isSameField(status[name], before[name])) return false;
  for (const name in before) if (status[name] === undefined) return false;
  return true;
}

function isSameField(value: Json | undefined, before: Json | undefined): boolean {
  return value === before || (value !== undefined && before !== undefined && equal(value, before));
}
