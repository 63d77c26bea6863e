/**
 * Simulated clusters of three nodes for the tests of faults. A numb cluster says that it does what a fault asks,
 * and does nothing.
 */
import assert from 'node:assert/strict';
import { PARTS, type ClusterPlan, type NodeState, type Parts } from '../../../harness/cluster/cluster.ts';
import type { Fault, FaultFamily, FaultLedger } from '../../../harness/cluster/fault.ts';
import { createLedger } from '../../../harness/cluster/ledger.ts';
import { SimCluster } from '../../../harness/simulator/cluster.ts';
import type { JsonObject } from '../../../harness/base/json.ts';
import { moduleBeside } from '../../../harness/base/module-url.ts';
import { createRandom } from '../../../harness/base/random.ts';
import { faults } from '../../../nemesis/index.ts';

export const NODES = ['n1', 'n2', 'n3'];
export const RAFT = '../../../targets/raft/node';
export const ECHO = '../../fixtures/nodes/echo-node';
export const RESTLESS = '../../fixtures/nodes/restless-node';

/** What a numb cluster answers instead of acting. */
const ANSWERS: Readonly<Record<string, unknown>> = {
  flip: [{ file: 'values.log', offset: 0, was: 0x37, is: 0x77 }],
  truncate: [{ file: 'values.log', was: 2, is: 1 }],
  swap: [
    {
      bytes: 1,
      blocks: [
        { file: 'values.log', offset: 0 },
        { file: 'values.log', offset: 1 },
      ],
    },
  ],
};

/** Methods of parts that work on numb clusters as well. */
const HONEST = ['save', 'wipe'];

/** A cluster to which nothing is done while it is numb, though it says so. */
class NumbCluster extends SimCluster {
  numb = true;

  constructor(plan: ClusterPlan) {
    super(plan);
    for (const name of ['kill', 'restart', 'pause', 'resume']) this.#numb(this, name);
    for (const part of Object.keys(PARTS) as (keyof Parts)[])
      for (const name of Object.keys(this[part] ?? {}))
        if (!HONEST.includes(name)) this.#numb(this[part], name);
  }

  #numb(owner: object, name: string): void {
    const method = Reflect.get(owner, name) as (...parameters: unknown[]) => unknown;
    const numbed = (...parameters: unknown[]): unknown =>
      this.numb ? Promise.resolve(ANSWERS[name]) : method.apply(this, parameters);
    Object.defineProperty(owner, name, { value: numbed });
  }

  /** A ledger whose cuts of clients do nothing either while the cluster is numb. */
  ledger(): FaultLedger {
    const ledger = createLedger(this);
    return {
      ...ledger,
      cutClients: (nodes) => {
        if (!this.numb) ledger.cutClients(nodes);
      },
      freeClients: (nodes) => {
        if (!this.numb) ledger.freeClients(nodes);
      },
    };
  }
}

function planOf(module = ECHO): ClusterPlan {
  const nodeModule = moduleBeside(import.meta.url, module);
  const versions = {
    current: nodeModule,
    next: moduleBeside(import.meta.url, '../../fixtures/nodes/next-echo-node'),
  };
  const progress = (): void => undefined;
  return {
    runId: 'test',
    nodes: NODES,
    nodeModule,
    versions,
    options: {},
    seed: '1',
    directory: '',
    progress,
  };
}

/** Starts the cluster and writes something to each node's disk. */
async function start<Kind extends SimCluster>(cluster: Kind): Promise<Kind> {
  await cluster.start();
  for (const node of NODES) await cluster.call(node, 'write', { value: 7 }, 100);
  return cluster;
}

export const started = (module?: string): Promise<SimCluster> => start(new SimCluster(planOf(module)));
export const startedNumb = (module?: string): Promise<NumbCluster> => start(new NumbCluster(planOf(module)));

/** A cluster without the simulator's record, whose faults must be confirmed by probes, as on real nodes. */
export const startedProbed = async (): Promise<SimCluster> =>
  Object.assign(await started(), { record: undefined });

export function familyOf(name: string): FaultFamily {
  const family = faults.find((candidate) => candidate.name === name);
  assert.ok(family);
  return family;
}

/** Begins a fault as drawn, with some parameters replaced. */
export async function begin(
  ledger: FaultLedger,
  name: string,
  kind: string,
  seed = 1,
  parameters?: JsonObject,
): Promise<Fault> {
  const family = familyOf(name);
  const plan = family.plan(kind, NODES, createRandom(seed));
  const changed =
    parameters === undefined ? plan.parameters : { ...(plan.parameters as JsonObject), ...parameters };
  const fault = await family.aim({ ...plan, parameters: changed }, ledger);
  if (typeof fault === 'string') assert.fail(fault);
  await fault.inject();
  return fault;
}

/** Keeps nodes writing meanwhile, since some faults need disk activity. */
export async function whileWriting<T>(cluster: SimCluster, work: () => Promise<T>): Promise<T> {
  let over = false;
  const writing = NODES.map(async (node) => {
    while (!over) {
      await cluster.call(node, 'write', { value: 7 }, 100);
      await cluster.time.sleep(20);
    }
  });
  try {
    return await work();
  } finally {
    over = true;
    await Promise.all(writing);
  }
}

export const statesOf = (cluster: SimCluster): Promise<NodeState[]> =>
  Promise.all(NODES.map((node) => cluster.state(node)));

export const ALL = { aim: 'all', nodes: NODES };
export const FIRST = { aim: 'one', nodes: ['n1'] };

/** Time for a leader to be elected. */
export const settle = (cluster: SimCluster): Promise<void> => cluster.time.sleep(2000);
