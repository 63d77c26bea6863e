import { readClues } from '../../../../../../harness/explore/shrink/guess/clues.ts';
import { listGuesses } from '../../../../../../harness/explore/shrink/guess/guesses.ts';

/** The guesses for an invented run with one problem. */
export function listGuessed({ scenario, problem, ...run }, kind: string, runtime: object) {
  const clues = readClues(scenario, { ...run, kind, problems: [problem], startedMs: 0 });
  return listGuesses(clues, runtime);
}
