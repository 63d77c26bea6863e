/** The node programs: that of the target, in which a node's name decides its role, and `sagaNode` for user steps. */
import { transactionsOf } from '../../checkers/commit/saga/plan.ts';
import { UsageError } from '../../harness/base/errors.ts';
import type { JsonObject } from '../../harness/base/json.ts';
import type { NodeContext, NodeProgram, RunningNode } from '../../harness/node/program.ts';
import { Calls } from '../lib/calls.ts';
import { malformed } from '../lib/requests.ts';
import { withinLimits } from '../lib/sizes.ts';
import { Choreography, requireChoreography } from './choreography.ts';
import { Execution, type Participants } from './execution.ts';
import { SagaDaemon } from './daemon.ts';
import { Ledger } from './ledger.ts';
import { ledgerParticipants, ledgerRequest } from './ledger-steps.ts';
import type { Command, SagaEvent } from './messages.ts';
import { sagaRequest, type Grammar, type SagaRequest } from './request.ts';
import { ORCHESTRATOR, SERVICES } from './roles.ts';
import { SagaLog, type OpenSaga, type Outcome } from './saga-log.ts';
import { Service } from './service.ts';
import { isTimeout, TIMEOUT_RULE, type SagaStep } from './steps.ts';

const CORRECT = { Log: SagaLog, Daemon: SagaDaemon, Execution, Service };

type Parts = typeof CORRECT;

export function sagaProgram(replaced: Partial<Parts> = {}): NodeProgram {
  const parts = { ...CORRECT, ...replaced };
  const createParticipants = (context: NodeContext): Participants =>
    ledgerParticipants(new Calls(context, () => undefined));
  return {
    start(context) {
      if (context.id === ORCHESTRATOR)
        return startOrchestrator(context, parts, ledgerRequest, createParticipants);
      if (Object.values(SERVICES).includes(context.id)) return startService(context, parts);
      return { status: () => ({ role: 'spare' }) };
    },
  };
}

/**
 * Creates the node program of a saga orchestrator with the given steps. It logs each saga to disk, and finishes or
 * compensates unfinished sagas after a restart. One node is enough; several nodes do not share their sagas. Throws a
 * UsageError for a malformed step.
 *
 * @example sagaNode({ charge: { run: (order, { key }) => bank.charge(order, key), compensate: refund } })
 */
export function sagaNode(steps: Readonly<Record<string, SagaStep>>): NodeProgram {
  const participants = { steps: new Map(Object.entries(validateSteps(steps))) };
  const grammar: Grammar = { names: Object.keys(steps), argumentsOf: ({ input = null }) => ({ input }) };
  const parse = (body: JsonObject): SagaRequest => {
    if (body['isolated'] === true)
      throw malformed(
        'isolated',
        'is supported only by the built-in ledger steps; acquire locks in your own steps instead',
      );
    return sagaRequest(body, grammar);
  };
  return { start: (context) => startOrchestrator(context, CORRECT, parse, () => participants) };
}

function validateSteps(steps: unknown): Readonly<Record<string, SagaStep>> {
  const entries = typeof steps === 'object' ? Object.entries(steps ?? {}) : [];
  if (entries.length === 0)
    throw new UsageError(
      'sagaNode: expected an object that maps names to steps, such as { charge: { run } }',
    );
  for (const [name, step] of entries) {
    const { run, compensate = run, timeoutMs = 1 } = (step ?? {}) as Record<string, unknown>;
    if (typeof run !== 'function' || typeof compensate !== 'function')
      throw new UsageError(
        `sagaNode: the step "${name}" must have a "run" function, and optionally a "compensate" function`,
      );
    if (!isTimeout(timeoutMs)) throw new UsageError(`sagaNode: "timeoutMs" of "${name}" ${TIMEOUT_RULE}`);
  }
  return steps as Record<string, SagaStep>;
}

async function startOrchestrator(
  context: NodeContext,
  parts: Parts,
  parse: (body: JsonObject) => SagaRequest,
  createParticipants: (context: NodeContext) => Participants,
): Promise<RunningNode> {
  const log = new parts.Log(context);
  await log.recover();
  const participants = createParticipants(context);
  requireSteps(log, participants);
  const run = (saga: OpenSaga): Promise<Outcome> =>
    new parts.Execution({ context, log, participants }, saga).run();
  const daemon = new parts.Daemon({ node: context.id, log, parse, run });
  daemon.resume();
  context.clients.serve(withinLimits(daemon.handlers()));
  return { status: () => ({ role: 'primary', unfinished: log.open.size }) };
}

/** The program may have changed since an interrupted saga began. */
function requireSteps(log: SagaLog, { steps }: Participants): void {
  for (const [id, { request }] of log.open) {
    const missing = transactionsOf(request.plan).find(({ at }) => !steps.has(at));
    if (missing !== undefined)
      throw new UsageError(
        `sagaNode: the unfinished saga "${id}" needs the step "${missing.at}", which is not defined; ` +
          'add that step again',
      );
  }
}

async function startService(context: NodeContext, parts: Parts): Promise<RunningNode> {
  const ledger = new Ledger(context);
  const log = new SagaLog(context);
  await ledger.recover();
  await log.recover();
  const service = new parts.Service(context, ledger);
  const calls: Calls = new Calls(context, async (_from, request) => {
    const message = request as Command | SagaEvent;
    if (!('name' in message)) return service.obey(message);
    return (await choreography.receive(message)) ? {} : undefined;
  });
  const choreography: Choreography = new Choreography({ context, ledger, service, log, calls });
  const parse = (body: JsonObject): SagaRequest => {
    const request = ledgerRequest(body);
    requireChoreography(request, context.id);
    return request;
  };
  const daemon = new SagaDaemon({ node: context.id, log, parse, run: (saga) => choreography.run(saga) });
  choreography.resume();
  daemon.resume();
  context.clients.serve(
    withinLimits({
      ...daemon.handlers(),
      ledger: async (body) => ({ ...(await ledger.report(body)), kept: log.kept }),
    }),
  );
  return { status: () => ({ role: 'service', unfinished: log.open.size, sagas: ledger.size }) };
}
