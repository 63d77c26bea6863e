/** `--verify-determinism`: runs a scenario twice in memory, and refuses it if the two runs differ. */
import { parseSettings } from '../cluster/sim/options.ts';
import { requireDeterminism } from '../explore/determinism.ts';
import type { Testbed } from '../explore/testbed.ts';
import { findTestbed } from '../explore/testbed.ts';
import type { Scenario } from '../explore/scenario.ts';
import { scheduleFor } from '../run/schedule.ts';
import type { Prepared } from './plan.ts';
import type { Watch } from './cluster-steps.ts';

/** Verifies the run of a prepared test with this seed. Rejects with a UsageError if it is not repeatable. */
export async function verifyPrepared(prepared: Prepared, seed: string, watch: Watch): Promise<void> {
  await verify(scenarioOf(prepared, seed), await findTestbed(prepared.plan.target), watch);
}

export async function verify(
  scenario: Scenario,
  testbed: Testbed,
  { observer, signal }: Watch,
): Promise<void> {
  observer.phase('running it twice in memory, to see whether that gives the same');
  observer.phase(await requireDeterminism(scenario, testbed, signal));
}

function scenarioOf({ plan, nemesis, faults }: Prepared, seed: string): Scenario {
  return {
    target: plan.target,
    ...(plan.variant === undefined ? {} : { variant: plan.variant }),
    workload: plan.workload,
    seed,
    nodes: plan.nodes,
    ...(plan.spares === undefined ? {} : { spares: plan.spares }),
    concurrency: plan.concurrency,
    ...(plan.rate === undefined ? {} : { rate: plan.rate }),
    timeLimitMs: plan.timeLimitMs,
    operationTimeoutMs: plan.operationTimeoutMs,
    settings: parseSettings(plan.settings),
    faults: scheduleFor({ plan: { ...plan, seed }, nemesis, faults }),
    final: true,
    progressLimitMs: plan.progressLimitMs ?? 0,
    ...(plan.recoveryLimitMs === undefined ? {} : { recoveryLimitMs: plan.recoveryLimitMs }),
    ...(plan.stallMs === undefined ? {} : { stallMs: plan.stallMs }),
    ...(plan.failFast === undefined ? {} : { failFast: plan.failFast }),
  };
}
