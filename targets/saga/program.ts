/**
 * The node programs. In the stock one, each node finds out its role from its name, and broken variants replace one of
 * the parts. The other one is the same orchestrator with the user's own steps.
 */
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
import { SagaLog } from './saga-log.ts';
import { Service } from './service.ts';
import { isTimeout, TIMEOUT_RULE, type SagaStep } from './steps.ts';

const CORRECT = { Log: SagaLog, Daemon: SagaDaemon, Execution, Service };

type Parts = typeof CORRECT;

export function sagaProgram(replaced: Partial<Parts> = {}): NodeProgram {
  const parts = { ...CORRECT, ...replaced };
  const participantsOf = (context: NodeContext): Participants =>
    ledgerParticipants(new Calls(context, () => undefined));
  return {
    start(context) {
      if (context.id === ORCHESTRATOR)
        return startOrchestrator(context, parts, ledgerRequest, participantsOf);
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
  const participants = { steps: new Map(Object.entries(checked(steps))) };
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

function checked(steps: unknown): Readonly<Record<string, SagaStep>> {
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
  { Log, Daemon, Execution: Run }: Parts,
  parse: (body: JsonObject) => SagaRequest,
  participantsOf: (context: NodeContext) => Participants,
): Promise<RunningNode> {
  const log = new Log(context);
  await log.recover();
  const participants = participantsOf(context);
  requireSteps(log, participants);
  const deps = { context, log, participants };
  const daemon = new Daemon({ node: context.id, log, parse, run: (saga) => new Run(deps, saga).run() });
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

async function startService(context: NodeContext, { Service: Own }: Parts): Promise<RunningNode> {
  const [ledger, log] = [new Ledger(context), new SagaLog(context)];
  await ledger.recover();
  await log.recover();
  const service = new Own(context, ledger);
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
