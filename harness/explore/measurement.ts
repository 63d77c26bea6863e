/**
 * The runs of `splitbrain cap`, which shows what a fault costs a system in availability and in its claims. Such a run
 * is a *measurement*: clients work, one fault is injected and healed, and the clients go on.
 *
 * All measurements have the same phases and load, so their numbers can be compared between targets and between faults.
 * Each client is located at one node, and a partition cuts it off together with that node. If clients reached all nodes
 * across a partition, those on the minority side would ask the other side, and every system would look available.
 */
import { parseSettings } from '../simulator/options.ts';
import type { FaultPlan } from '../cluster/fault.ts';
import { measureAvailability, type ClientAvailability, type Phases } from '../history/availability.ts';
import { isClient, type History } from '../history/operation.ts';
import { type FaultSpan, listRequestedFaults } from '../history/faults.ts';
import type { NodeId } from '../node/program.ts';
import { lacksSuccess } from '../run/checks/claims.ts';
import type { ClaimResult, FaultRecord } from '../store/results.ts';
import { NANOS_PER_MS } from '../base/time.ts';
import type { Scenario } from '../repro/run/scenario.ts';

/**
 * The durations of the phases, in order: the start, which leaves time for the first election and is not measured; the
 * baseline without a fault; the fault; and the recovery after it.
 */
export const MEASUREMENT_PHASES = { startMs: 500, quietMs: 4500, faultMs: 5000, afterMs: 5000 } as const;
const INJECT_AT_MS = MEASUREMENT_PHASES.startMs + MEASUREMENT_PHASES.quietMs;
const HEAL_AT_MS = INJECT_AT_MS + MEASUREMENT_PHASES.faultMs;
const END_AT_MS = HEAL_AT_MS + MEASUREMENT_PHASES.afterMs;

/** The load is light, because the point is whether requests are served, and not how many the system can take. */
const CLIENTS_PER_NODE = 2;
const REQUESTS_PER_CLIENT_PER_SECOND = 5;

export interface MeasurementOptions extends Pick<
  Scenario,
  'target' | 'workload' | 'seed' | 'nodes' | 'spares' | 'operationTimeoutMs' | 'progressLimitMs'
> {
  /** Absent for a control run, which shows how much the numbers vary without a fault. */
  readonly fault?: FaultPlan;
}

export function createMeasurementScenario({ fault, ...options }: MeasurementOptions): Scenario {
  const concurrency = CLIENTS_PER_NODE * options.nodes.length;
  return {
    ...options,
    concurrency,
    rate: REQUESTS_PER_CLIENT_PER_SECOND * concurrency,
    timeLimitMs: END_AT_MS,
    settings: parseSettings({}),
    faults: fault === undefined ? [] : [{ id: 0, start: INJECT_AT_MS, end: HEAL_AT_MS, plan: fault }],
    final: true,
    localClients: true,
  };
}

/** The side of a partition on which a client is. A side with at most half of the nodes is a minority. */
export type Side = 'majority' | 'minority';

export interface MeasurementResult {
  /** The verdicts of the claims that apply to the run's workload and fault. */
  readonly claims: readonly ClaimResult[];
  readonly succeeded: number;
  /** How well each client was served. `side` is absent unless the fault has divided the nodes. */
  readonly clients: readonly (ClientAvailability & { readonly side?: Side })[];
  /** The fault in words, and what the probe of its effect saw. Absent if no fault was injected. */
  readonly fault?: { readonly description: string; readonly confirmed: boolean; readonly evidence: string };
  /** Why the planned fault could not be injected, or had nothing to affect. Absent otherwise. */
  readonly skipped?: string;
}

export interface FinishedRun {
  readonly scenario: Pick<Scenario, 'nodes' | 'concurrency' | 'faults'>;
  readonly history: History;
  readonly faults: readonly FaultRecord[];
  readonly claims: readonly ClaimResult[];
}

export function measure({ scenario, history, faults, claims }: FinishedRun): MeasurementResult {
  const { nodes, concurrency } = scenario;
  // A control run has no fault, and so neither a family nor a record.
  const family = scenario.faults.at(0)?.plan.family;
  const record = faults.find((fault) => fault.family === family);
  const span = listRequestedFaults(history).find((fault) => fault.family === family);
  const clients = measureAvailability(history, concurrency, findActualPhases(span)).map((client) => {
    const homeNode = nodes[client.thread % nodes.length];
    const side = findSide(homeNode, record);
    return side === undefined ? client : { ...client, side };
  });
  const skipped = family === undefined ? undefined : explainSkippedFault(span, record);
  return {
    // `why` says why a claim was not tested. If it needs another workload or fault, it does not belong in this result.
    claims: claims.filter((claim) => claim.why === undefined || lacksSuccess(claim)),
    succeeded: history.filter((entry) => entry.type === 'ok' && isClient(entry)).length,
    clients,
    ...(record && {
      fault: { description: record.description, confirmed: record.confirmed, evidence: record.evidence },
    }),
    ...(skipped !== undefined && { skipped }),
  };
}

/** A fault may begin or end late, since the nemesis also probes it. A control run keeps the planned times. */
function findActualPhases(span: FaultSpan | undefined): Phases {
  const injectedNs = span?.start ?? INJECT_AT_MS * NANOS_PER_MS;
  const healedNs = span === undefined || span.stop === Infinity ? HEAL_AT_MS * NANOS_PER_MS : span.stop;
  return {
    quiet: [MEASUREMENT_PHASES.startMs * NANOS_PER_MS, injectedNs],
    fault: [injectedNs, healedNs],
    end: END_AT_MS * NANOS_PER_MS,
  };
}

function findSide(node: NodeId, record: FaultRecord | undefined): Side | undefined {
  const sides = record?.sides ?? [];
  const nodeSide = sides.find((side) => side.includes(node));
  if (nodeSide === undefined) return undefined;
  return nodeSide.length > sides.flat().length / 2 ? 'majority' : 'minority';
}

/** Why the fault could not begin, or was `masked`: it found nothing to disturb, such as a file on an empty disk. */
function explainSkippedFault(
  span: FaultSpan | undefined,
  record: FaultRecord | undefined,
): string | undefined {
  if (record !== undefined) return record.masked === true ? record.evidence : undefined;
  return span?.whySkipped ?? 'the fault was never injected';
}
