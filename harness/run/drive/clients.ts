/** Creates the `ClientWorker` of each thread, and the objects that they share to observe or disturb operations. */
import { createRandom } from '../../base/random.ts';
import type { Time } from '../../base/time.ts';
import { Impatience } from '../../client/impatience.ts';
import { type TargetBugWatch, TargetBugDetector } from '../../client/mistakes.ts';
import { ResultValidator } from '../../client/results.ts';
import { ClientWorker } from '../../client/worker.ts';
import type { FaultLedger } from '../../cluster/fault.ts';
import { findFunctions, withObservers } from '../../external/clients/client.ts';
import { MisreportDetector } from '../../external/exchanges/misreports.ts';
import { ExchangeWatch } from '../../external/exchanges/watch.ts';
import type { Kind } from '../kind.ts';
import { getSignatures } from '../target/define-workload.ts';
import { findClient } from './find-client.ts';
import type { DriveRequest } from './request.ts';

export interface Clients {
  readonly workers: readonly ClientWorker[];
  /** Reports some requests as lost, to provoke the clients' retries. Undefined unless the plan has `habits`. */
  readonly impatience: Impatience | undefined;
  readonly results: ResultValidator;
  /** Records each operation's exchanges. Present for an external system whose client has one function per operation. */
  readonly exchanges: ExchangeWatch | undefined;
}

/** @param watch the test's clock, and the callbacks with which the clients report a bug in the target */
export function createClients(
  { plan, target, workload, exchangeSink }: DriveRequest,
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
  // The detector finds outcomes that a client reports although its responses contradict them.
  const detector = new MisreportDetector(signatures ?? {}, plan.concurrency);
  const recordsExchanges = system !== undefined && findFunctions(client) !== undefined;
  const exchanges = recordsExchanges
    ? new ExchangeWatch(system, () => watch.time.now(), detector, exchangeSink)
    : undefined;
  // Each client starts at its *home* node. If errors have driven it away, it returns there while no fault is active.
  // A workload without signatures may keep a session across keys, so its clients must stay where they are.
  const mayReturnHome = routing.returnsHome === true && signatures !== undefined;
  const options = {
    routing,
    impatience,
    crowded: habits?.crowd?.node,
    mayReturn: mayReturnHome ? watch.isCalm : undefined,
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
