/** `--verify-determinism`: runs a scenario twice in memory, and refuses it if the two runs differ. */
import { requireDeterminism } from '../../explore/evaluate/determinism.ts';
import type { Testbed } from '../../explore/testbed.ts';
import { findTestbed } from '../../stock/testbed.ts';
import { type Scenario, scenarioOf } from '../../run/repro/scenario.ts';
import { scheduleFor } from '../../run/faults/schedule.ts';
import type { Prepared } from '../../plan/test.ts';
import type { Watch } from './cluster-steps.ts';

/** Verifies the run of a prepared test with this seed. Rejects with a UsageError if it is not repeatable. */
export async function verifyPrepared(prepared: Prepared, seed: string, watch: Watch): Promise<void> {
  const plan = { ...prepared.plan, seed };
  const scenario = scenarioOf({ ...plan, schedule: scheduleFor({ ...prepared, plan }) }, 'the plan');
  await verify(scenario, await findTestbed(plan.target), watch);
}

export async function verify(
  scenario: Scenario,
  testbed: Testbed,
  { observer, signal }: Watch,
): Promise<void> {
  observer.phase('running it twice in memory, to see whether that gives the same');
  observer.phase(await requireDeterminism(scenario, testbed, signal));
}
