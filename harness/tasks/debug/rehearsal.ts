/**
 * Runs a scenario before any debugger is attached, under all guards and deadlines. Runs repeat, so the rehearsal tells
 * which turns every later run will have, and which calls of functions exceed their deadlines.
 */
import { defined, isJsonObject } from '../../base/json.ts';
import type { ClientContext, ClientFactory } from '../../client/client.ts';
import type { Reply } from '../../cluster/cluster.ts';
import { simulate, type SimulatedRun } from '../../explore/evaluate/simulate.ts';
import type { Kind } from '../../run/kind.ts';
import { type Testbed, pickForSimulation } from '../../run/testbed.ts';
import type { SavedStatement } from '../../history/external/statement.ts';
import { typeOf } from '../../node/message-type.ts';
import type { FunctionOutcome, NodeId } from '../../node/program.ts';
import { findClient } from '../../run/drive/find-client.ts';
import { findWorkload, assertNodeProgram } from '../../run/target/load-target.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { supervised, type Supervisor, type TurnCause } from '../../simulator/guard/supervisor.ts';
import { EVENT, type SimJournal } from '../../simulator/world.ts';

/** Equal requests overtake each other, so each carries its number in this field until it reaches its node. */
const MARK = 'splitbrain: request';

interface Request {
  readonly process: number;
  /** The number of operations that the process had begun, including the one that made this request. */
  readonly begun?: number;
  /** In an application, instead: the virtual time at which that operation began. */
  readonly invokedNs?: number;
  reply?: Reply['kind'];
}

/** An event that a node's program handles, with all continuations that follow from it. */
export interface Turn {
  /** Position among the turns of all nodes and clients. */
  readonly number: number;
  readonly node: NodeId;
  /** Nanoseconds since the start of the test. */
  time: number;
  /** Completes "n1 …". */
  readonly does: string;
  readonly what: TurnCause['what'];
  readonly request: Request | undefined;
}

/** Finds the request behind each turn. */
interface Tracer {
  readonly testbed: Testbed;
  readonly journal?: SimJournal;
  follow(cause: TurnCause): Request | undefined;
}

interface DebugStyle {
  readonly trace: (scenario: Scenario, testbed: Testbed) => Tracer;
  /** Whether the user's code runs only in callbacks of packages, some turns after the event that leads to it. */
  readonly isBehindPackages: boolean;
  readonly words: Readonly<Record<'node' | 'at' | 'noCode', string>>;
}

const STYLES: Readonly<Record<Kind['name'], DebugStyle>> = {
  program: {
    trace: traceMarks,
    isBehindPackages: false,
    words: { node: 'node', at: 'at', noCode: 'the node program runs no code' },
  },
  server: {
    trace: traceLineage,
    isBehindPackages: true,
    words: { node: 'node', at: 'in the code behind', noCode: 'the server runs none of its own code' },
  },
  application: {
    trace: traceLineage,
    isBehindPackages: true,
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
  /** For each call of a function, its outcome if it timed out. */
  readonly timeouts: readonly (FunctionOutcome | undefined)[];
}

export async function rehearse(scenario: Scenario, testbed: Testbed): Promise<Rehearsal> {
  const turns: Turn[] = [];
  let turnCount = 0;
  const timeouts: (FunctionOutcome | undefined)[] = [];
  const style = await pickForSimulation(testbed, scenario.variant, STYLES);
  const tracer = style.trace(scenario, testbed);
  const recording: Supervisor = {
    isInteractive: false,
    turn({ id, world }, cause, run) {
      const request = tracer.follow(cause);
      const number = turnCount++;
      // A client handles the answer of a node, and the debugger does not stop in clients.
      if (cause.what !== 'answer')
        turns.push({
          number,
          node: id,
          time: world.now,
          does: describeCause(cause),
          what: cause.what,
          request,
        });
      return run();
    },
    call(deadlineMs, run) {
      const outcome = run(deadlineMs);
      timeouts.push(outcome.kind === 'timed-out' ? outcome : undefined);
      return outcome;
    },
  };
  const statements: SavedStatement[] = [];
  const observer = style.isBehindPackages ? { statements, note: () => undefined } : undefined;
  const run = await supervised(recording, () =>
    simulate(scenario, tracer.testbed, defined({ journal: tracer.journal, observer })),
  );
  for (const turn of turns) turn.time -= run.startedNs;
  return { run, style, turns, statements, timeouts };
}

/** The request from which each event of an application follows. Its handler may run only in a later one. */
function traceLineage(_scenario: Scenario, testbed: Testbed): Tracer {
  /** By the number of the event, from 1. */
  const requests: (Request | undefined)[] = [undefined];
  return {
    testbed,
    journal: {
      event: ({ parent, kind }) => void requests.push(kind === EVENT.reply ? undefined : requests[parent]),
    },
    follow(cause) {
      if (cause.what === 'request') requests.splice(-1, 1, cause.body as unknown as Request);
      return requests.at(-1);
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
 * Repeats a rehearsed run without deadlines, and calls `visit` just before each of the chosen turns. A call of a
 * function that timed out in the rehearsal does so at once. `endRun` skips the rest of the run.
 */
export function revisitTurns(
  { scenario, testbed, timeouts, turns, isInteractive = false }: Revisit,
  visit: (turn: Turn, world: Parameters<Supervisor['turn']>[0]['world'], endRun: () => void) => void,
): Promise<SimulatedRun> {
  const chosen = new Map(turns.map((turn) => [turn.number, turn]));
  const over = new AbortController();
  let turnCount = 0;
  let callCount = 0;
  const visiting: Supervisor = {
    isInteractive,
    call: (_deadlineMs, run) => timeouts[callCount++] ?? run(Infinity),
    turn({ world }, _cause, run) {
      const turn = chosen.get(turnCount++);
      if (turn !== undefined && !over.signal.aborted) visit(turn, world, () => over.abort());
      return run();
    },
  };
  return supervised(visiting, () => simulate(scenario, testbed, { signal: over.signal }));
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
      return `handles a message from ${cause.from} (${typeOf(cause.message)})`;
    case 'request':
      return `handles the request "${cause.path}"`;
  }
}

function traceMarks({ variant: name = '', workload }: Scenario, testbed: Testbed): Tracer {
  const { target } = testbed;
  assertNodeProgram(target, '--debug');
  const requests: Request[] = [];
  const variant = target.variants?.[name];
  const client = markRequests(findClient(target, findWorkload(target, workload), name), requests);
  const variants = { ...target.variants, ...(variant && { [name]: { ...variant, client } }) };
  return {
    testbed: { ...testbed, target: { ...target, client, variants } },
    follow: (cause) => unmark(cause, requests),
  };
}

/** Clients that mark their requests. They pass on the same promises, because another `await` would change the run. */
function markRequests(factory: ClientFactory, requests: Request[]): ClientFactory {
  const begun = new Map<number, number>();
  return (context) => {
    const { process } = context;
    const send = context.call.bind(context);
    const call: ClientContext['call'] = (node, path, body, timeoutMs) => {
      const request: Request = { process, begun: begun.get(process) ?? 0 };
      const marked = isJsonObject(body) ? { ...body, [MARK]: requests.push(request) - 1 } : body;
      const reply = send(node, path, marked, timeoutMs);
      reply.then(
        ({ kind }) => (request.reply = kind),
        () => undefined,
      );
      return reply;
    };
    const client = factory(Object.assign(context, { call }));
    return {
      invoke(invocation, timeoutMs) {
        begun.set(process, (begun.get(process) ?? 0) + 1);
        return client.invoke(invocation, timeoutMs);
      },
    };
  };
}

/** Removes the mark before the program sees it, and returns the request that it names. */
function unmark(cause: TurnCause, requests: readonly Request[]): Request | undefined {
  if (cause.what !== 'request' || !isJsonObject(cause.body)) return undefined;
  const mark = cause.body[MARK];
  Reflect.deleteProperty(cause.body, MARK);
  return typeof mark === 'number' ? requests[mark] : undefined;
}
