/** Leads from the findings of a suite to the code. Places change no verdict, so only the stored runs have them. */
import { join } from 'node:path';
import { UsageError } from '../base/errors.ts';
import type { CodePlace } from '../history/code-place.ts';
import { failureName } from '../history/failure-name.ts';
import { isKnownFailure } from '../history/findings/finding.ts';
import { parseName } from '../history/findings/key.ts';
import { readResults } from '../store/shapes.ts';
import type { GateFinding, Gate } from './gate.ts';

export function placedGate(gate: Gate, store: string): Gate {
  return {
    ...gate,
    findings: gate.findings.map((finding) => ({ ...finding, place: placeOf(finding, store) })),
  };
}

function placeOf({ directory, failure, status }: GateFinding, store: string): CodePlace | undefined {
  if (directory === undefined || status === 'caught') return undefined;
  const { check, kind } = parseName(failure);
  try {
    const alike = readResults(join(store, directory)).checks.flatMap(({ checker, problems }) =>
      // A run that ended its process has no kind in the name of its failure.
      problems.filter((problem) =>
        kind === undefined ? checker === check : isKnownFailure([failure], failureName(checker, problem)),
      ),
    );
    return alike.at(0)?.place;
  } catch (error) {
    // Only the first failures of a shard get results.
    if (error instanceof UsageError) return undefined;
    throw error;
  }
}
