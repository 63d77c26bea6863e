/**
 * What a suite tells the `splitbrain test` that it launches for a run. It goes through the environment, because the
 * launcher of a base commit may be too old for an option.
 */
import type { Prepared } from '../../plan/test.ts';

const VARIABLE = 'SPLITBRAIN_SUITE_RUN';

export function suiteRunEnvironment(known: readonly string[] | undefined): Record<string, string> {
  return { [VARIABLE]: JSON.stringify({ known }) };
}

/** In a suite, a run goes on past known failures, and needs only one fault: its entry needs all that are named. */
export function adaptToSuite(prepared: Prepared): Prepared {
  const text = process.env[VARIABLE];
  if (text === undefined) return prepared;
  const { known } = JSON.parse(text) as Pick<Prepared['plan'], 'known'>;
  const { requires: _named, ...plan } = prepared.plan;
  return { ...prepared, plan: { ...plan, ...(known && { known }) } };
}
