/**
 * Kills nodes at a named point in their program (`NodeContext.failPoint`), such as between an append and its sync,
 * which a kill from outside hardly ever hits. Confirmed like a kill, and masked if the node does not reach the point.
 * The family's other kinds are in chain-kinds.ts and crash-at-call.ts.
 */
import { z } from 'zod';
import type { Cluster } from '../../harness/cluster/cluster.ts';
import type { Confirmation, Fault, FaultFamily, FaultLedger } from '../../harness/cluster/fault.ts';
import { probePoints, ANSWER_MS } from '../../harness/cluster/probe.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { AIMED, AIMING, drawAim, resolveNodes } from '../common/aim.ts';
import { confirmAnswering, confirmEach, eventually, isDown, type Observation } from '../common/confirm.ts';
import { defineFamily, namedPlan, perRun, withKinds } from '../common/family.ts';
import { countTakedowns, createOutage, type Outage } from '../common/outage.ts';
import { STEP_KINDS, withChains } from './chain-kinds.ts';
import { crashesAtCalls } from './crash-at-call.ts';

const REACH_POINT_MS = 3000;
const PASSES_MAX = 5;
/** How long a node is observed to learn which points it passes. */
const WATCHED_MS = 200;
/** The kind that picks one of the points that the node passes, instead of naming one. */
const ANY = 'any';

async function choosePoint(
  node: NodeId,
  kind: string,
  place: number,
  cluster: Cluster,
): Promise<string | undefined> {
  const earlier = (await probePoints(cluster, node, ANSWER_MS)) ?? {};
  await cluster.time.sleep(kind === ANY ? WATCHED_MS : 0);
  const passed = (await probePoints(cluster, node, ANSWER_MS)) ?? earlier;
  // Prefers points that the node passes all the time: it may never reach the others again.
  const frequent = Object.keys(passed).filter((name) => (passed[name] ?? 0) > (earlier[name] ?? 0));
  const names = (frequent.length > 0 ? frequent : Object.keys(passed)).sort();
  return kind === ANY ? names[Math.floor(place * names.length)] : kind;
}

/** The outage of the fault that armed each node last. A fault that ends must not disarm a later fault's point. */
const lastArmedBy = perRun(() => new Map<NodeId, Outage>());

function createCrashFault(points: ReadonlyMap<NodeId, string>, passes: number, ledger: FaultLedger): Fault {
  const { cluster } = ledger;
  const nodes = [...points.keys()];
  const pointNames = Object.fromEntries(points);
  const outage = createOutage(ledger);
  const passesBefore = new Map<NodeId, number>();
  const armedBy = lastArmedBy(ledger);
  const takedownsBefore = new Map<NodeId, number>();
  const countPasses = async (node: NodeId): Promise<number> =>
    (await probePoints(cluster, node, ANSWER_MS))?.[pointNames[node]] ?? 0;
  const arm = async (node: NodeId): Promise<void> => {
    armedBy.set(node, outage);
    takedownsBefore.set(node, countTakedowns(node, ledger));
    await cluster.crashes.arm(node, { name: pointNames[node], passes });
    passesBefore.set(node, await countPasses(node));
  };
  // False if the node has survived its point. Undefined if it has not got there, or another fault has killed it.
  const hasDied = async (node: NodeId, withinMs: number): Promise<Observation> => {
    if (countTakedowns(node, ledger) !== takedownsBefore.get(node)) return undefined;
    if (await eventually(cluster.time, withinMs, () => isDown(node, cluster))) return true;
    const passesNow = await countPasses(node);
    const passesAtArming = passesBefore.get(node);
    const hasSurvived = passesAtArming !== undefined && passesNow - passesAtArming >= passes;
    return hasSurvived ? false : undefined;
  };
  const confirm = async (withinMs: number, when: string): Promise<Confirmation> => {
    const { masked, ...seen } = await confirmEach(nodes, 'died there', (node) => hasDied(node, withinMs));
    if (masked !== true) return seen;
    return { ...seen, masked, evidence: `none of ${nodes.length} nodes got there ${when}` };
  };
  return {
    description: [...points].map(([node, point]) => `${node} to die at ${point}`).join(', '),
    effect: { stops: true },
    nodes,
    inject: () => outage.begin(nodes, ['running'], arm),
    confirm: () => confirm(REACH_POINT_MS, `within ${REACH_POINT_MS} ms`),
    conclude: () => confirm(0, 'in time'),
    async heal() {
      for (const node of nodes) if (armedBy.get(node) === outage) await cluster.crashes.arm(node, undefined);
      await outage.end(nodes);
      return confirmAnswering(nodes, ledger, 'answering');
    },
  };
}

const atMarkedPoints = defineFamily({
  name: 'crash-point',
  summary:
    'crashes nodes at a failPoint() call in their code, or right after an event such as a send or a ' +
    'disk write, and restarts them later',
  kinds: {
    [ANY]: 'crashes a node at one of the failPoint() calls that it has executed before, picked at random',
  },
  explicit: {
    form: 'the name of a fail point',
    problem: (text) =>
      /^[A-Za-z0-9._-]+$/.test(text)
        ? undefined
        : `"${text}" is not a valid fail point name; use only letters, digits, ".", "_" and "-"`,
  },
  aimed: AIMING,
  needs: ['crash-point'],
  parameters: z.strictObject({
    ...AIMED,
    /** The node dies the nth time that it passes the point. */
    passes: z.number(),
    /** A number in [0, 1) that picks one of the points that the node reports. */
    place: z.number(),
  }),
  draw: (_, nodes, random, aim) => ({
    ...drawAim(nodes, random, aim),
    passes: 1 + random.int(PASSES_MAX),
    place: random.next(),
  }),

  async aim(plan, ledger) {
    const { aim, nodes: drawn, place } = plan.parameters;
    const nodes = await resolveNodes(aim, drawn, ['running'], ledger);
    if (typeof nodes === 'string') return nodes;
    const points = new Map<NodeId, string>();
    const found = await Promise.all(nodes.map((node) => choosePoint(node, plan.kind, place, ledger.cluster)));
    for (const [index, node] of nodes.entries()) {
      const point = found[index];
      if (point !== undefined) points.set(node, point);
    }
    if (points.size === 0) return `${nodes.join(' ')} passed no point that a crash could be tied to`;
    const fault = createCrashFault(points, plan.parameters.passes, ledger);
    return { ...fault, named: namedPlan(plan, fault.nodes) };
  },
});

export const crashPoint: FaultFamily = {
  ...withKinds(withChains(atMarkedPoints), crashesAtCalls),
  favourites: [ANY, 'then-others', 'then-every-moment', 'at-sync'],
  onRequest: () => STEP_KINDS,
  takesMs: { 'then-all-in-turn': 6000 },
};
