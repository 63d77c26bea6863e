/**
 * What a suite tells the `splitbrain test` that it launches for a run. It goes through the environment, because the
 * launcher of a base commit may be too old for an option.
 */
import { type PlannedTest, withRequiredFaults } from '../../plan/test.ts';

const VARIABLE = 'SPLITBRAIN_SUITE_RUN';

export function suiteRunEnvironment(known: readonly string[] | undefined): Record<string, string> {
  return { [VARIABLE]: JSON.stringify({ known }) };
}

/** In a suite, a run goes on past known failures, and needs only one fault: its entry needs the others. */
export function adaptToSuite(test: PlannedTest): PlannedTest {
  const text = process.env[VARIABLE];
  if (text === undefined) return test;
  const { known } = JSON.parse(text) as { readonly known?: readonly string[] };
  const createScenario: PlannedTest['createScenario'] = (seed) => ({
    ...test.createScenario(seed),
    ...(known && { known }),
  });
  return { ...withRequiredFaults(test), createScenario, runsMin: 1 };
}
