/** Records the turns of a run. The simulator is deterministic, so `revisitTurns` can stop at one in a later run. */
import { defined, isJsonObject } from '../../base/json.ts';
import type { ClientContext, ClientFactory } from '../../client/client.ts';
import type { Reply } from '../../cluster/cluster.ts';
import { simulate, type SimulatedRun } from '../../explore/evaluate/simulate.ts';
import type { Kind } from '../../run/kind.ts';
import { type Testbed, pickForSimulation } from '../../run/testbed.ts';
import type { SavedStatement } from '../../history/external/statement.ts';
import { readMessageType } from '../../node/message-type.ts';
import type { FunctionOutcome, NodeId } from '../../node/program.ts';
import { findClient } from '../../run/drive/find-client.ts';
import { findWorkload, assertNodeProgram } from '../../run/target/load-target.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { supervised, type Supervisor, type TurnCause } from '../../simulator/guard/supervisor.ts';
import { EVENT, type SimJournal } from '../../simulator/world.ts';

/**
 * Identical requests may arrive out of order, so their content does not identify them. The client therefore adds an id
 * to each body in this field, and the field is removed before the node program sees the body.
 */
const REQUEST_ID_FIELD = 'splitbrain: request';

interface TracedRequest {
  readonly process: number;
  /** For a node program: the operation that sent the request is the nth operation of its process, counted from 1. */
  readonly operationNumber?: number;
  /** For an external system: the virtual time at which that operation began. */
  readonly invokedNs?: number;
  reply?: Reply['kind'];
}

export interface Turn {
  /** Position among the turns of all nodes and clients. */
  readonly number: number;
  readonly node: NodeId;
  /** Nanoseconds since the start of the test. */
  time: number;
  /** What the node does, such as "handles a timer". */
  readonly description: string;
  readonly what: TurnCause['what'];
  readonly request: TracedRequest | undefined;
}

/** Links each turn to the client request that caused it, so that `--break-at` can name an operation. */
interface RequestTracer {
  /** The testbed to simulate, whose clients the tracer may have wrapped. */
  readonly testbed: Testbed;
  readonly journal?: SimJournal;
  findRequest(cause: TurnCause): TracedRequest | undefined;
}

/** What differs between debugging a node program, a server and an application. */
interface DebugStyle {
  readonly createTracer: (scenario: Scenario, testbed: Testbed) => RequestTracer;
  /** Whether packages such as a web framework handle an event first, and call the user's code some turns later. */
  readonly runsInsideFramework: boolean;
  /** Phrases for messages: the noun for a node, how a stop relates to its event, and why there is no stop. */
  readonly words: Readonly<Record<'node' | 'at' | 'noCode', string>>;
}

const STYLE_BY_KIND: Readonly<Record<Kind['name'], DebugStyle>> = {
  program: {
    createTracer: traceByRequestIds,
    runsInsideFramework: false,
    words: { node: 'node', at: 'at', noCode: 'the node program runs no code' },
  },
  server: {
    createTracer: traceByParentEvents,
    runsInsideFramework: true,
    words: { node: 'node', at: 'in the code behind', noCode: 'the server runs none of its own code' },
  },
  application: {
    createTracer: traceByParentEvents,
    runsInsideFramework: true,
    words: {
      node: 'instance',
      at: 'in the code behind',
      noCode: 'the application runs none of its own code',
    },
  },
};

export interface Rehearsal {
  readonly run: SimulatedRun;
  readonly style: DebugStyle;
  readonly turns: readonly Turn[];
  readonly statements: readonly SavedStatement[];
  /** One item for each call of the program's `functions`, in order: its outcome if it timed out, and else undefined. */
  readonly timeouts: readonly (FunctionOutcome | undefined)[];
}

export async function rehearse(scenario: Scenario, testbed: Testbed): Promise<Rehearsal> {
  const turns: Turn[] = [];
  let turnCount = 0;
  const timeouts: (FunctionOutcome | undefined)[] = [];
  const style = await pickForSimulation(testbed, scenario.variant, STYLE_BY_KIND);
  const tracer = style.createTracer(scenario, testbed);
  const recorder: Supervisor = {
    isInteractive: false,
    turn({ id, world }, cause, run) {
      const request = tracer.findRequest(cause);
      const number = turnCount++;
      // A turn for a response runs in a client, where the debugger never stops. It still takes a number.
      if (cause.what !== 'answer') {
        const description = describeCause(cause);
        turns.push({ number, node: id, time: world.now, description, what: cause.what, request });
      }
      return run();
    },
    call(deadlineMs, run) {
      const outcome = run(deadlineMs);
      timeouts.push(outcome.kind === 'timed-out' ? outcome : undefined);
      return outcome;
    },
  };
  const statements: SavedStatement[] = [];
  const observer = style.runsInsideFramework ? { statements, note: () => undefined } : undefined;
  const run = await supervised(recorder, () =>
    simulate(scenario, tracer.testbed, defined({ journal: tracer.journal, observer })),
  );
  // The start of the test is known only now.
  for (const turn of turns) turn.time -= run.startedNs;
  return { run, style, turns, statements, timeouts };
}

/**
 * For external systems, where a handler may run several events after its request has arrived. Each event inherits the
 * request of the event that scheduled it. The chain ends at a reply, because what follows is the client's work.
 */
function traceByParentEvents(_scenario: Scenario, testbed: Testbed): RequestTracer {
  // Events are numbered from 1, so index 0 is the parent of events that have none.
  const requestByEvent: (TracedRequest | undefined)[] = [undefined];
  return {
    testbed,
    journal: {
      event({ parent, kind }) {
        requestByEvent.push(kind === EVENT.reply ? undefined : requestByEvent[parent]);
      },
    },
    findRequest(cause) {
      const current = requestByEvent.length - 1;
      // For these systems, the simulator passes the request's origin in place of its body.
      if (cause.what === 'request') requestByEvent[current] = cause.body as unknown as TracedRequest;
      return requestByEvent[current];
    },
  };
}

interface Revisit {
  readonly scenario: Scenario;
  readonly testbed: Testbed;
  readonly timeouts: Rehearsal['timeouts'];
  readonly turns: readonly Turn[];
  /** Whether a person's debugger is attached. */
  readonly isInteractive?: boolean;
}

/**
 * Repeats a rehearsed run, and calls `visit` just before each of the given turns. `endRun` skips the rest of the run. A
 * paused debugger would exceed any deadline, so there are none: the timeouts of the rehearsal are replayed instead.
 */
export function revisitTurns(
  { scenario, testbed, timeouts, turns, isInteractive = false }: Revisit,
  visit: (turn: Turn, world: Parameters<Supervisor['turn']>[0]['world'], endRun: () => void) => void,
): Promise<SimulatedRun> {
  const turnsByNumber = new Map(turns.map((turn) => [turn.number, turn]));
  const runEnded = new AbortController();
  let turnCount = 0;
  let callCount = 0;
  const visitor: Supervisor = {
    isInteractive,
    call: (_deadlineMs, run) => timeouts[callCount++] ?? run(Infinity),
    turn({ world }, _cause, run) {
      const turn = turnsByNumber.get(turnCount++);
      if (turn !== undefined && !runEnded.signal.aborted) visit(turn, world, () => runEnded.abort());
      return run();
    },
  };
  return supervised(visitor, () => simulate(scenario, testbed, { signal: runEnded.signal }));
}

function describeCause(cause: Exclude<TurnCause, { readonly what: 'answer' }>): string {
  switch (cause.what) {
    case 'start':
      return 'starts';
    case 'timer':
      return 'handles a timer';
    case 'disk':
      return 'resumes after a disk operation';
    case 'io':
      return 'resumes';
    case 'message':
      return `handles a message from ${cause.from} (${readMessageType(cause.message)})`;
    case 'request':
      return `handles the request "${cause.path}"`;
  }
}

/** For node programs, which handle a request in the turn in which it arrives. */
function traceByRequestIds({ variant: name = '', workload }: Scenario, testbed: Testbed): RequestTracer {
  const { target } = testbed;
  assertNodeProgram(target, '--debug');
  const requests: TracedRequest[] = [];
  const variant = target.variants?.[name];
  const client = addRequestIds(findClient(target, findWorkload(target, workload), name), requests);
  const variants = { ...target.variants, ...(variant && { [name]: { ...variant, client } }) };
  return {
    testbed: { ...testbed, target: { ...target, client, variants } },
    findRequest: (cause) => takeRequestId(cause, requests),
  };
}

/** Wraps the clients. They return the original promises, because an extra `await` would change the run. */
function addRequestIds(factory: ClientFactory, requests: TracedRequest[]): ClientFactory {
  const operationCounts = new Map<number, number>();
  return (context) => {
    const { process } = context;
    const send = context.call.bind(context);
    const call: ClientContext['call'] = (node, path, body, timeoutMs) => {
      const request: TracedRequest = { process, operationNumber: operationCounts.get(process) ?? 0 };
      const id = requests.length;
      requests.push(request);
      const bodyWithId = isJsonObject(body) ? { ...body, [REQUEST_ID_FIELD]: id } : body;
      const reply = send(node, path, bodyWithId, timeoutMs);
      reply.then(
        ({ kind }) => (request.reply = kind),
        () => undefined,
      );
      return reply;
    };
    const client = factory(Object.assign(context, { call }));
    return {
      invoke(invocation, timeoutMs) {
        operationCounts.set(process, (operationCounts.get(process) ?? 0) + 1);
        return client.invoke(invocation, timeoutMs);
      },
    };
  };
}

/** Removes the id from the body, and returns the request that it belongs to. */
function takeRequestId(cause: TurnCause, requests: readonly TracedRequest[]): TracedRequest | undefined {
  if (cause.what !== 'request' || !isJsonObject(cause.body)) return undefined;
  const id = cause.body[REQUEST_ID_FIELD];
  Reflect.deleteProperty(cause.body, REQUEST_ID_FIELD);
  return typeof id === 'number' ? requests[id] : undefined;
}
