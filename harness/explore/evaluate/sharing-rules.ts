/** The conditions under which several runs may use one real cluster, one after another (kept-cluster.ts). */
import { type Ability, listAbilities } from '../../cluster/abilities.ts';
import type { ClusterPlan } from '../../cluster/cluster.ts';
import { findFunctions } from '../../external/clients/client.ts';
import { isClient } from '../../history/operation.ts';
import { RECOVERY } from '../../history/recovery.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { findWorkload } from '../../run/target/load-target.ts';
import { type Target, findSystem } from '../../run/target/target.ts';
import type { RunRecord } from '../../store/reporter.ts';

/** The faults of these abilities destroy data, replace nodes, or need a small disk or libfaketime. */
export const SINGLE_USE_ABILITIES: readonly Ability[] = [
  ...listAbilities('files', 'reshaping'),
  'disk-full',
  'clock',
];
/** A cluster gets these abilities only for a run that needs them, never in advance. Proxies slow the clients down. */
export const ON_DEMAND_ABILITIES: readonly Ability[] = [...SINGLE_USE_ABILITIES, 'client-proxy'];

/** Whether runs can share this server. splitbrain must start its nodes, and be able to prefix the client's keys. */
export function canShareServer(target: Target, variant = ''): boolean {
  const { client, variants, invariants } = target;
  // Invariants read all data, including the keys of earlier runs.
  if (invariants !== undefined) return false;
  const system = findSystem(target, variant);
  // Such a Compose project is an application, whose database drivers remember the faults of earlier runs.
  if (system?.kind === 'compose' && system.protocols !== undefined) return false;
  const isStartedByHarness = system !== undefined && ['service', 'roles', 'compose'].includes(system.kind);
  const canPrefixKeys = findFunctions(variants?.[variant]?.client ?? client) !== undefined;
  return isStartedByHarness && canPrefixKeys;
}

/** Whether a snapshot can replace a new start of this application for this scenario. */
export function canRestoreApplication(
  target: Target,
  { variant, workload, startTrouble }: Scenario,
): boolean {
  // Faults during the start need a start.
  if (startTrouble !== undefined) return false;
  const kind = findSystem(target, variant)?.kind;
  const isStartedByHarness = kind === 'roles' || kind === 'compose';
  // Background work would go on changing the data between two runs.
  return isStartedByHarness && findWorkload(target, workload).background === undefined;
}

/** An operation without a key gets no prefix, so it may touch data that later runs see. */
export function hasOnlyKeyedOperations({ history }: Pick<RunRecord, 'history'>): boolean {
  return history.every((entry) => !isClient(entry) || entry.key !== undefined);
}

export function hasLeftClusterHealthy({ results, logs }: Omit<RunRecord, 'plan'>): boolean {
  return (
    results.harnessProblems.length === 0 &&
    results.faults.every(({ healed }) => healed) &&
    results.checks.every(({ checker, valid }) => checker !== RECOVERY || valid === true) &&
    Object.values(logs).every((log) => log.every(({ level }) => level !== 'error'))
  );
}

/** A cluster gets its nodes and abilities at its start, so it can serve only a run that asks for no others. */
export function canServe({ abilities = new Set(), nodes }: ClusterPlan, runPlan: ClusterPlan): boolean {
  if (SINGLE_USE_ABILITIES.some((ability) => abilities.has(ability))) return false;
  // The proxies for database statements run whether or not the plan asks for them.
  const isAvailable = (ability: Ability): boolean => abilities.has(ability) || ability === 'statements';
  return nodes.join() === runPlan.nodes.join() && [...(runPlan.abilities ?? [])].every(isAvailable);
}
