/** Makes the clients of a run, and the generator of their operations. live-run.ts sets them to work. */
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
  readonly workers: readonly ClientWorker[];
  readonly impatience: Impatience | undefined;
  readonly results: ResultValidator;
  /** Present if the client has a function for each operation, as only that of an external system can. */
  readonly exchanges: ExchangeWatch | undefined;
}

export function findClient(target: Target, workload: Workload, variant = ''): ClientFactory {
  return target.variants?.[variant]?.client ?? target.client ?? workload.client ?? plainClient;
}

/** Undefined for an application, whose functions are scenarios of any number of requests. */
export function findClientCode({
  target,
  workload,
  runtime,
  plan,
}: Pick<DriveRequest, 'target' | 'runtime' | 'plan'> & { readonly workload: Workload | undefined }):
  | ClientCode
  | undefined {
  if (workload === undefined || findKind(target, runtime).hasClientHints !== true) return undefined;
  const client = findClient(target, workload, plan.variant);
  const functions = 'forwards' in client ? undefined : findFunctions(client);
  return functions && { functions, signatures: getSignatures(workload) ?? {} };
}

export function createClients(
  { plan, target, workload, exchangeSink }: ProgressRequest & Pick<DriveRequest, 'exchangeSink'>,
  { routing }: Kind,
  ledger: FaultLedger,
  watch: TargetBugWatch & { readonly time: Time },
): Clients {
  const { habits, seed } = plan;
  const impatience = habits && new Impatience(habits, watch.time, createRandom(seed).fork('impatience'));
  const signatures = getSignatures(workload);
  const results = new ResultValidator(signatures ?? {}, watch);
  const client = findClient(target, workload, plan.variant);
  const { system } = ledger.cluster;
  const detector = new MisreportDetector(signatures ?? {}, plan.concurrency);
  const exchanges =
    system &&
    findFunctions(client) &&
    new ExchangeWatch(system, () => watch.time.now(), detector, exchangeSink);
  const options = {
    routing,
    impatience,
    crowded: habits?.crowd?.node,
    // A workload without signatures may keep a session across keys.
    mayReturn: routing.returnsHome ? signatures && watch.isCalm : undefined,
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

/** The workload's operations at the plan's rate, divided by `slowdown`. */
export function createWork(
  { plan, workload, runtime }: DriveRequest,
  { variesData = false }: Kind,
  slowdown: () => number,
): Generator {
  const { concurrency, timeLimitMs, habits, rate } = plan;
  const options = { concurrency, timeLimitMs, contention: habits?.contention, keyLife: habits?.keyLife };
  const work = createGenerator(workload, 'generator', {
    ...options,
    varies: variesData,
    sparesKeys: followsRule(plan, 'freeRefusals'),
    isReal: runtime.simulates !== true,
  });
  const paced = rate === undefined ? work : staggerBy(() => (1000 * slowdown()) / rate, work);
  return habits === undefined ? paced : withHabits(habits, paced);
}
