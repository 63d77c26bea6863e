/**
 * The stored form of what experiments have found out about a simulated failure (harness/explore/diagnose): the faults
 * that it needs, and the event after which nearly all reruns fail. All times, nodes and operations here are those of
 * the shrunk run, which `repro.json` describes.
 */
import { z } from 'zod';
import type { CodePlace } from '../history/code-place.ts';
import { codePlaceShape } from './problem-shape.ts';

const count = z.int().min(0);

/** Something that a node's program handles. It includes the disk operations that its handler waits for. */
const nodeEvent = z.object({
  /** Nanoseconds since the start of the test. */
  time: z.number(),
  node: z.string(),
  /** `loss`: a fault has dropped a message for the node. */
  what: z.enum(['message', 'request', 'timer', 'start', 'loss']),
  /** The type of the message, or the name of the request. */
  name: z.string().exactOptional(),
  from: z.string().exactOptional(),
  /** The message or request as JSON. A long one is cut. */
  content: z.string().exactOptional(),
  /**
   * The program's functions that ran: the handler, and then the others, the rarest first. For a statement or its
   * reply, the code that sent the statement.
   */
  code: z.array<z.ZodType<CodePlace>>(codePlaceShape),
});

const nodeState = z.object({
  node: z.string(),
  /** The fields of `status()` after the event, each as JSON. Absent if the node was down or still starting. */
  status: z.record(z.string(), z.string()).exactOptional(),
  /** The earlier values of the fields that the event has changed. A new field has an empty text. */
  before: z.record(z.string(), z.string()),
});

const eventInContext = z.object({
  event: nodeEvent,
  /** How many events of its node precede it in the same nanosecond. */
  tied: count,
  /** The few events that led to it, the oldest first. */
  earlier: z.array(nodeEvent),
  states: z.array(nodeState),
  /** In an application: where an instance sent the event's statement. A debugger cannot stop in a database. */
  sent: z
    .object({ node: z.string(), time: z.number(), tied: count, line: count.exactOptional() })
    .exactOptional(),
});

/** The event that makes the failure certain: reruns that branch off before it often pass, and after it they fail. */
export const decidingEventShape = eventInContext.extend({
  /** How many reruns branch off at each point, and how many fail from just before the event and just after it. */
  futures: z.object({ drawn: count, before: count, after: count }),
});

/** A fault without which the shrunk run passes. */
export const needShape = z.union([
  z.object({
    /** Its index among the faults of the shrunk run. */
    fault: count,
    /** If it stopped one node: the last thing that the node sent before, and the first after. */
    between: z.tuple([z.string(), z.string()]).exactOptional(),
    /** If it killed nodes: the changes of their files that it undid, with the lines that made them. */
    lost: z.array(z.string()).exactOptional(),
  }),
  /** A fault setting (fault-count.ts), by its name: `lost messages`. */
  z.object({ words: z.string() }),
]);

export type NodeEvent = z.infer<typeof nodeEvent>;
export type EventInContext = z.infer<typeof eventInContext>;
export type DecidingEvent = z.infer<typeof decidingEventShape>;
export type Need = z.infer<typeof needShape>;
