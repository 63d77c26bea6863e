/**
 * A trial measures the price of one fault: clients work, the fault strikes, it is healed, and they go on. All trials
 * have the same phases, so their numbers can be compared between targets and between faults. Searches (swarm.ts) vary
 * everything instead, because they look for bugs.
 *
 * Clients live beside their nodes. If they reached all nodes across a partition, those on the side of the minority
 * would ask the other side, and every system would look available.
 */
import { parseSettings } from '../simulator/options.ts';
import type { FaultPlan } from '../cluster/fault.ts';
import { availabilityOf, type ClientAvailability, type Phases, type Span } from '../history/availability.ts';
import { isClient, type History } from '../history/operation.ts';
import { listRequestedFaults } from '../history/faults.ts';
import type { NodeId } from '../node/program.ts';
import { lacksSuccess } from '../run/checks/claims.ts';
import type { ClaimResult, FaultRecord } from '../store/results.ts';
import { NANOS_PER_MS } from '../base/time.ts';
import type { Scenario } from '../run/repro/scenario.ts';

/** Milliseconds of each phase. The quiet phase begins after the first election. */
export const PHASES = { startMs: 500, quietMs: 4500, faultMs: 5000, afterMs: 5000 } as const;
const TIMES = {
  strikes: PHASES.startMs + PHASES.quietMs,
  heals: PHASES.startMs + PHASES.quietMs + PHASES.faultMs,
  end: PHASES.startMs + PHASES.quietMs + PHASES.faultMs + PHASES.afterMs,
} as const;

/** Clients beside each node, and the requests that each of them sends in a second. */
const CLIENTS = { perNode: 2, rate: 5 } as const;

export interface TrialOptions extends Pick<
  Scenario,
  'target' | 'workload' | 'seed' | 'nodes' | 'spares' | 'operationTimeoutMs' | 'progressLimitMs'
> {
  /** Absent for a control run, which shows how much the numbers vary without a fault. */
  readonly fault?: FaultPlan;
}

export function createTrial({ fault, ...options }: TrialOptions): Scenario {
  const concurrency = CLIENTS.perNode * options.nodes.length;
  return {
    ...options,
    concurrency,
    rate: CLIENTS.rate * concurrency,
    timeLimitMs: TIMES.end,
    settings: parseSettings({}),
    faults: fault === undefined ? [] : [{ id: 0, start: TIMES.strikes, end: TIMES.heals, plan: fault }],
    final: true,
    localClients: true,
  };
}

/** The side of a partition on which a client lives. `minority`: its side has at most half of the nodes. */
export type Side = 'majority' | 'minority';

export interface TrialResult {
  readonly claims: readonly ClaimResult[];
  /** Number of client operations that succeeded. */
  readonly succeeded: number;
  readonly clients: readonly (ClientAvailability & { readonly side?: Side })[];
  /** The fault in words, and whether a probe confirmed it. Absent if there was none. */
  readonly fault?: { readonly description: string; readonly confirmed: boolean; readonly evidence: string };
  /** Why the fault could not strike. */
  readonly skipped?: string;
}

export interface FinishedTrial {
  readonly scenario: Pick<Scenario, 'nodes' | 'concurrency' | 'faults'>;
  readonly history: History;
  readonly faults: readonly FaultRecord[];
  readonly claims: readonly ClaimResult[];
}

export function measure({ scenario, history, faults, claims }: FinishedTrial): TrialResult {
  const { nodes, concurrency } = scenario;
  const family = scenario.faults.at(0)?.plan.family;
  const record = faults.find((fault) => fault.family === family);
  const clients = availabilityOf(history, concurrency, phasesOf(history, family));
  const skipped = family === undefined ? undefined : whySkipped(history, family, record);
  return {
    // Omit the claims that need another workload or fault: a trial has only one of each.
    claims: claims.filter((claim) => claim.why === undefined || lacksSuccess(claim)),
    succeeded: history.filter((entry) => entry.type === 'ok' && isClient(entry)).length,
    clients: clients.map((client) => ({ ...client, ...sideOf(nodes[client.thread % nodes.length], record) })),
    ...(record && { fault: sightOf(record) }),
    ...(skipped !== undefined && { skipped }),
  };
}

function sightOf({ description, confirmed, evidence }: FaultRecord): TrialResult['fault'] & object {
  return { description, confirmed, evidence };
}

/** The phases as they happened: a fault may begin or heal late, because the nemesis was still probing it. */
function phasesOf(history: History, family: string | undefined): Phases {
  const timeOf = (f: string, planned: number): number =>
    history.find((entry) => entry.process === 'nemesis' && entry.f === f)?.time ?? planned * NANOS_PER_MS;
  const fault: Span = [
    timeOf(`start-${family ?? ''}`, TIMES.strikes),
    timeOf(`stop-${family ?? ''}`, TIMES.heals),
  ];
  const begin = PHASES.startMs * NANOS_PER_MS;
  return { quiet: [begin, fault[0]], fault, end: TIMES.end * NANOS_PER_MS };
}

function sideOf(node: NodeId, record: FaultRecord | undefined): { readonly side?: Side } {
  const sides = record?.sides;
  const own = sides?.find((side) => side.includes(node));
  if (sides === undefined || own === undefined) return {};
  return { side: 2 * own.length > sides.flat().length ? 'majority' : 'minority' };
}

/**
 * Why the fault had no effect: it could not begin, or it found nothing to disturb, such as a file on an empty disk.
 * Undefined if it had an effect. Also undefined if an effect was expected and no probe saw it.
 */
function whySkipped(history: History, family: string, record: FaultRecord | undefined): string | undefined {
  if (record !== undefined) return record.masked === true ? record.evidence : undefined;
  const requested = listRequestedFaults(history).findLast((fault) => fault.family === family);
  return requested?.whySkipped ?? 'the fault was never injected';
}
