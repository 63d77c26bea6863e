/** Simulated clusters of three nodes for the tests of this folder, with helpers that question them. */
import assert from 'node:assert/strict';
import type { ClusterPlan, Link, Reply } from '../../../harness/cluster/cluster.ts';
import { SimCluster } from '../../../harness/simulator/cluster.ts';
import type { Json, JsonObject } from '../../../harness/base/json.ts';
import { moduleBeside } from '../../../harness/base/module-url.ts';

export const NODES = ['n1', 'n2', 'n3'];
export const LINKS: Link[] = NODES.flatMap((from) =>
  NODES.filter((to) => to !== from).map((to) => ({ from, to })),
);

export function planOf(fixture: string, options: JsonObject = {}, seed = '1', directory = ''): ClusterPlan {
  const nodeModule = moduleBeside(import.meta.url, `../../fixtures/nodes/${fixture}`);
  return { runId: 'test', nodes: NODES, nodeModule, options, seed, directory, progress: () => undefined };
}

export async function started(fixture: string, seed = '1'): Promise<SimCluster> {
  const cluster = new SimCluster(planOf(fixture, {}, seed));
  await cluster.start();
  return cluster;
}

export const ask = (cluster: SimCluster, node: string, path: string, body: JsonObject = {}): Promise<Reply> =>
  cluster.call(node, path, body, 1000);

export async function answer(
  cluster: SimCluster,
  node: string,
  path: string,
  body: JsonObject = {},
): Promise<Json> {
  const reply = await ask(cluster, node, path, body);
  if (reply.kind !== 'answer') assert.fail(`${node}/${path}: ${reply.kind}: ${reply.error}`);
  return reply.body;
}

export function events(cluster: SimCluster, node: string): string[] {
  return cluster.entries(node).map(({ event }) => event);
}

export const statesOf = (cluster: SimCluster): Promise<string[]> =>
  Promise.all(NODES.map((node) => cluster.state(node)));
