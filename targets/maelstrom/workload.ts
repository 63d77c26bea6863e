/**
 * What Maelstrom's workloads share: a rate, options, and a client that turns operations into requests. The cluster
 * (harness/external/maelstrom) wraps a request into a message, and tells definite errors from indefinite ones.
 *
 * An answer of the wrong shape leaves the operation's outcome unknown. The checker `answers` then fails the run.
 */
import { z } from 'zod';
import { plural } from '../../harness/base/words.ts';
import { entriesOf } from '../../checkers/common/calls.ts';
import { blame, labelledCalls } from '../../checkers/common/blame.ts';
import { finding, verdictOn } from '../../checkers/common/findings.ts';
import {
  type ClientContext,
  type Completion,
  type Invocation,
  completionOf,
} from '../../harness/client/client.ts';
import { UsageError } from '../../harness/base/errors.ts';
import type { Checker } from '../../harness/history/checker.ts';
import type { Figure } from '../../harness/history/figure.ts';
import { pairCalls, type Call } from '../../harness/history/operation.ts';
import { operationWords } from '../../harness/history/words.ts';
import type { Json, JsonObject } from '../../harness/base/json.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { Workload } from '../../harness/run/target/workload.ts';
import { availability } from './availability.ts';

/** Operations per second. Programs that were written for Maelstrom log every message, and expect no higher rate. */
const RATE = 100;
/** Pause after an error. Final operations have no rate, and would otherwise be repeated thousands of times. */
const PAUSE_MS = 20;
const MALFORMED = 'malformed answer: ';
const SHOWN_LENGTH_MAX = 200;

/** Any value, but not an absent one. */
export const VALUE = z.custom<Json>((value) => value !== undefined, 'expected a value');

/** Go writes an empty list as null, and Maelstrom accepts that. */
export function listOf<T>(item: z.ZodType<T>): z.ZodType<T[]> {
  return z
    .array(item)
    .nullable()
    .transform((list) => list ?? []);
}

export interface Request {
  readonly type: string;
  readonly body?: JsonObject;
  /** The nodes to send the request to; all must succeed. Default: the client's own node. */
  readonly to?: readonly NodeId[];
  /** The field of the answer that gives the operation's value. Default: the operation keeps its argument. */
  readonly result?: readonly [field: string, shape: z.ZodType<Json>];
  /** The error code that means a result of null. */
  readonly nullOn?: number;
}

export type Requests = Readonly<
  Record<string, (operation: Required<Invocation>, nodes: readonly NodeId[]) => Request>
>;

type WithClient = Workload & Required<Pick<Workload, 'client'>>;

export function workloadOf({
  requests,
  checkers,
  ...rest
}: Workload & { readonly requests: Requests }): WithClient {
  return {
    ...rest,
    rate: RATE,
    checkers: [answers, ...checkers],
    client: (context) => ({
      async invoke({ f, value, key = null }, timeoutMs) {
        const request = requests[f]({ f, value, key }, context.nodes);
        const { to = [context.node] } = request;
        const outcomes = await Promise.all(to.map((node) => ask(context, node, request, value, timeoutMs)));
        const failure = outcomes.find(({ type }) => type !== 'ok');
        if (failure !== undefined) await context.sleep(PAUSE_MS);
        return failure ?? outcomes[0];
      },
    }),
  };
}

async function ask(
  context: ClientContext,
  node: NodeId,
  request: Request,
  argument: Json,
  timeoutMs: number,
): Promise<Completion> {
  const { type, body = {}, result, nullOn } = request;
  // A client may have only one open request, so a session uses a different client name for each node.
  const reply = await context.call(node, `${type}/${context.session}@${node}`, body, timeoutMs);
  if (reply.kind === 'refused' && nullOn !== undefined && reply.details['code'] === nullOn)
    return { type: 'ok', value: null, node };
  if (reply.kind !== 'answer') return completionOf(reply, node);
  const fields: Record<string, z.ZodType<Json>> = { type: z.literal(`${type}_ok`) };
  const [resultField, resultSchema] = result ?? [];
  if (resultField !== undefined && resultSchema !== undefined) fields[resultField] = resultSchema;
  const answer = z.object(fields).safeParse(reply.body);
  if (answer.success)
    return { type: 'ok', value: resultField === undefined ? argument : answer.data[resultField], node };
  const shown = JSON.stringify(reply.body).slice(0, SHOWN_LENGTH_MAX);
  return { type: 'info', error: `${MALFORMED}${describeIssue(answer.error)}, in ${shown}`, node };
}

function describeIssue({ issues: [{ path, message }] }: z.ZodError): string {
  return path.length === 0 ? message : `${path.join('.')}: ${message.replace(/^Invalid \w+: /, '')}`;
}

/** Draws the call as `ok`. With its real outcome, `info`, it would look like a call that never got an answer. */
function answerFigure({ invoke, completion = invoke }: Call): Figure {
  const label = `${operationWords(invoke.f, invoke.value, null)} → malformed response`;
  return labelledCalls('The request', [{ invoke, completion: { ...completion, type: 'ok' } }, label]);
}

const answers: Checker = {
  name: 'answers',
  prefixClosed: true,
  check(history) {
    const calls = pairCalls(history);
    const malformedCalls = calls.flatMap((call) => {
      const error = call.completion?.error;
      return typeof error === 'string' && error.startsWith(MALFORMED) ? [{ call, value: error }] : [];
    });
    const malformed = finding('malformed', malformedCalls, ({ call, value }) => ({
      title: `Malformed response to ${call.invoke.f}`,
      explanation:
        `Operation ${call.invoke.index} got a ${value}. ` +
        "Maelstrom's doc/workloads.md describes the expected responses.",
      operations: entriesOf([call]),
      ...blame('malformed answer', call, `got a ${value}`),
      figures: [answerFigure(call)],
    }));
    const judged = malformedCalls.length + calls.filter(({ completion }) => completion?.type === 'ok').length;
    const subject = `Responses to ${plural(calls.length, 'operation')}`;
    return verdictOn(subject, [malformed], {}, { judged, what: 'answers' });
  },
};

const COMMON = z.object({
  /** The share of operations that must succeed, from 0 to 1, or `'total'` for all. By default, it is not checked. */
  availability: z
    .union([z.literal('total'), z.number().min(0).max(1)], "expected 'total' or a number from 0 to 1")
    .optional(),
  /** Whether a client stays with its node after a timeout. Default: true if `availability` is set. */
  stickyClients: z.boolean().optional(),
});

/** A workload with its default options. */
export interface Adjustable<Options> extends Workload {
  /** Returns a copy of this workload with the given options. Throws a UsageError if an option is invalid. */
  with(options: Options & z.input<typeof COMMON>): Workload;
}

export function adjustable<Options, Given>(
  shape: z.ZodType<Options, Given>,
  make: (options: Options) => WithClient,
): Adjustable<Given> {
  const withDefaults = make(shape.parse({}));
  const parseOptions = <T>(part: z.ZodType<T>, given: unknown): T => {
    const options = part.safeParse(given);
    if (options.success) return options.data;
    throw new UsageError(`options of the workload ${withDefaults.name}: ${describeIssue(options.error)}`);
  };
  return {
    ...withDefaults,
    with(given) {
      const common = parseOptions(COMMON, given);
      const specific = Object.entries(given).filter(([name]) => !Object.hasOwn(COMMON.shape, name));
      return withCommon(make(parseOptions(shape, Object.fromEntries(specific))), common);
    },
  };
}

/** `availability` makes clients sticky, because clients that leave a node would hide how long it is unavailable. */
function withCommon(
  { checkers, client, ...rest }: WithClient,
  { availability: requiredShare, stickyClients = requiredShare !== undefined }: z.output<typeof COMMON>,
): Workload {
  const sticky: typeof client = (context) =>
    client({ ...context, node: context.nodes[context.process % context.nodes.length] });
  return {
    ...rest,
    client: stickyClients ? sticky : client,
    checkers:
      requiredShare === undefined
        ? checkers
        : [...checkers, availability(requiredShare === 'total' ? 1 : requiredShare)],
  };
}

export function plain(parts: Parameters<typeof workloadOf>[0]): Adjustable<unknown> {
  return adjustable(z.strictObject({}), () => workloadOf(parts));
}
