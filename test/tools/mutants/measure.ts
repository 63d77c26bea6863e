/**
 * Measures one row: runs its tries one after another and prints a line for each.
 */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { HarnessError } from '../../../harness/base/errors.ts';
import { quoted } from '../../../harness/base/shell.ts';
import { formatDuration } from '../../../harness/base/time.ts';
import { loadRun } from '../../../harness/store/load.ts';
import type { ExplorationReport } from '../../../reports/index.ts';
import { findFalseClaimsOfRun } from '../../support/proofs/index.ts';
import { splitbrain } from './command.ts';
import { outcomeOfSearch, outcomeOfTest, type Outcome } from './outcome.ts';
import type { Row } from './row.ts';
import type { Try } from './tries.ts';

export interface Measuring {
  /** Store for the runs of correct targets. They are kept, because a failure there needs an explanation. */
  readonly out: string;
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
}

/** Rejects with a HarnessError if a try has no result, or a false proof. */
export async function measure(
  row: Row,
  tries: readonly Try[],
  { out, signal, say }: Measuring,
): Promise<Outcome[]> {
  const outcomes: Outcome[] = [];
  for (const [index, one] of tries.entries()) {
    const outcome = await tryOnce(row, one, { out, signal });
    outcomes.push(outcome);
    say(`  try ${index + 1} of ${tries.length}: ${outcomeWords(outcome)}`);
    if (outcome.found === (row.broken === undefined)) say(`    splitbrain ${one.args.map(quoted).join(' ')}`);
    // In containers, a try costs a minute or two, and the row only says which try was the first to find the variant.
    if (row.runtime === 'docker' && row.broken !== undefined && outcome.found) break;
  }
  return outcomes;
}

async function tryOnce(
  row: Row,
  { seed, args }: Try,
  { out, signal }: Omit<Measuring, 'say'>,
): Promise<Outcome> {
  const about = { seed, ...(row.broken === undefined ? {} : { caughtBy: row.broken.caughtBy }) };
  const own = row.broken === undefined ? undefined : mkdtempSync(join(tmpdir(), 'mutants-'));
  try {
    const { stdout, tookMs } = await splitbrain([...args, '--out', own ?? out, '--json'], signal);
    if (row.runtime !== 'sim') return outcomeOfTest(stdout, about, tookMs);
    const outcome = outcomeOfSearch(stdout, about);
    for (const { directory } of (JSON.parse(stdout) as ExplorationReport).found)
      await verifyProofs(directory);
    return outcome;
  } finally {
    if (own !== undefined) rmSync(own, { recursive: true, force: true });
  }
}

/** Throws a HarnessError if the run's history does not support what its failed checks say. */
async function verifyProofs(directory: string): Promise<void> {
  // A run that crashed its process has no results.
  if (!existsSync(join(directory, 'results.json'))) return;
  const claims = findFalseClaimsOfRun(await loadRun(directory));
  if (claims.length > 0) throw new HarnessError(`a proof is false: ${claims[0]}`);
}

function outcomeWords({ found, by, runs, failed, notJudged, seconds }: Outcome): string {
  const what = by.length === 0 ? 'nothing found' : `${found ? 'found' : 'other finds'} by ${by.join(', ')}`;
  return [
    what,
    `${runs} ${runs === 1 ? 'run' : 'runs'}`,
    ...(failed > 1 ? [`${failed} failed`] : []),
    ...(notJudged > 0 ? [`${notJudged} not judged`] : []),
    formatDuration(seconds * 1000),
  ].join(', ');
}
