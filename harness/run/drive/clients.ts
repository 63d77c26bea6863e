/**
 * Creates the clients of a run, and the generator of their operations. A *client* is the target's code that performs
 * one operation at a time, and a `ClientWorker` runs one client for one thread. live-run.ts calls `createClients` once
 * for each run, and the main phase calls `createWork`.
 */
import { createRandom } from '../../base/random.ts';
import type { Time } from '../../base/time.ts';
import { type ClientFactory, plainClient } from '../../client/client.ts';
import { Impatience } from '../../client/impatience.ts';
import { type TargetBugWatch, TargetBugDetector } from '../../client/mistakes.ts';
import { ResultValidator } from '../../client/results.ts';
import { ClientWorker } from '../../client/worker.ts';
import type { FaultLedger } from '../../cluster/fault.ts';
import type { Generator } from '../../generator/generator.ts';
import { withHabits } from '../../generator/habits.ts';
import { staggerBy } from '../../generator/time.ts';
import { findFunctions, withObservers } from '../../external/clients/client.ts';
import { MisreportDetector } from '../../external/exchanges/misreports.ts';
import { ExchangeWatch } from '../../external/exchanges/watch.ts';
import { getSignatures } from '../target/define-workload.ts';
import type { ClientCode } from '../checks/evidence/client-hints.ts';
import { type Kind, findKind } from '../kind.ts';
import { createGenerator } from '../operations.ts';
import type { ProgressRequest } from '../phases/progress.ts';
import type { DriveRequest } from './request.ts';
import type { Target } from '../target/target.ts';
import type { Workload } from '../target/workload.ts';
import { followsRule } from '../../cluster/rules.ts';

export interface Clients {
  /** One worker for each thread, indexed by thread. */
  readonly workers: readonly ClientWorker[];
  /** Reports some requests as lost, to provoke the clients' retries. Undefined unless the plan has `habits`. */
  readonly impatience: Impatience | undefined;
  /** Checks that each result has the type that the workload declares. */
  readonly results: ResultValidator;
  /**
   * Records the requests and responses of each operation. Undefined unless the system is external and its client is
   * defined as one function for each operation.
   */
  readonly exchanges: ExchangeWatch | undefined;
}

/** The client to use. The variant's client overrides the target's, which overrides the workload's. */
export function findClient(target: Target, workload: Workload, variant = ''): ClientFactory {
  return target.variants?.[variant]?.client ?? target.client ?? workload.client ?? plainClient;
}

type ClientSource = Pick<DriveRequest, 'target' | 'runtime' | 'plan'> & {
  readonly workload: Workload | undefined;
};

/**
 * The user's function for each operation, from which a report derives hints about bugs in the client. Undefined if the
 * client has no such functions, and for an application, whose functions may send any number of requests.
 */
export function findClientCode({ target, workload, runtime, plan }: ClientSource): ClientCode | undefined {
  if (workload === undefined || findKind(target, runtime).hasClientHints !== true) return undefined;
  const client = findClient(target, workload, plan.variant);
  // A client with `forwards` is the harness's own: it only passes each operation on to an instance.
  const functions = 'forwards' in client ? undefined : findFunctions(client);
  return functions && { functions, signatures: getSignatures(workload) ?? {} };
}

/**
 * Creates one worker for each of the plan's threads.
 *
 * @param watch the test's clock, and the callbacks with which the clients report a bug in the target
 */
export function createClients(
  {
    plan,
    target,
    workload,
    runtime,
    exchangeSink,
  }: ProgressRequest & Pick<DriveRequest, 'runtime' | 'exchangeSink'>,
  { routing }: Kind,
  ledger: FaultLedger,
  watch: TargetBugWatch & { readonly time: Time },
): Clients {
  // Habits are unusual behaviours of the clients, such as crowding at one node, which a search picks at random.
  const { habits, seed } = plan;
  const impatience = habits && new Impatience(habits, watch.time, createRandom(seed).fork('impatience'));
  // A signature declares the types of an operation's argument and result.
  const signatures = getSignatures(workload);
  const results = new ResultValidator(signatures ?? {}, watch);
  const client = findClient(target, workload, plan.variant);
  const { system } = ledger.cluster;
  // The detector finds outcomes that a client reports although its responses contradict them.
  const detector = new MisreportDetector(signatures ?? {}, plan.concurrency);
  const recordsExchanges = system !== undefined && findFunctions(client) !== undefined;
  const exchanges = recordsExchanges
    ? new ExchangeWatch(system, () => watch.time.now(), detector, exchangeSink)
    : undefined;
  const options = {
    routing,
    impatience,
    crowded: habits?.crowd?.node,
    // A client may return to its first node while no fault is active. It must not if the workload has no signatures,
    // because such a workload may keep a session across keys.
    mayReturn: routing.returnsHome ? signatures && watch.isCalm : undefined,
    // In the simulator, visits would change the run that each seed gives.
    visitsHome: runtime.simulates !== true,
    cluster: ledger.cluster,
    factory: withObservers(client, { results, exchanges }),
    timeoutMs: plan.operationTimeoutMs,
    random: createRandom(seed).fork('clients'),
    call: ledger.callAsClient.bind(ledger),
    reaches: plan.localClients === true ? ledger.reaches.bind(ledger) : undefined,
    nodes: () => ledger.members(),
    mistakes: new TargetBugDetector(watch),
  };
  const workers = Array.from({ length: plan.concurrency }, (_, thread) => new ClientWorker(thread, options));
  return { workers, impatience, results, exchanges };
}

/**
 * Creates the generator of the workload's operations, at the plan's rate in operations per second.
 *
 * @param slowdown returns the current factor for the time between two operations; 2 halves the rate
 */
export function createWork(
  { plan, workload, runtime }: DriveRequest,
  { variesData = false }: Kind,
  slowdown: () => number,
): Generator {
  const { concurrency, timeLimitMs, habits, rate } = plan;
  const work = createGenerator(workload, 'generator', {
    concurrency,
    timeLimitMs,
    contention: habits?.contention,
    keyLife: habits?.keyLife,
    varies: variesData,
    sparesKeys: followsRule(plan, 'freeRefusals'),
    isReal: runtime.simulates !== true,
  });
  const paced = rate === undefined ? work : staggerBy(() => (1000 * slowdown()) / rate, work);
  return habits === undefined ? paced : withHabits(habits, paced);
}
