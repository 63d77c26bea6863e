/**
 * Shows that clients can see a bug, whether or not a search finds it. Several seeds are tried, so that a witness
 * outlasts a change of the simulator or the clients.
 */
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findClientBug } from '../../../../harness/history/external/misreports.ts';
import { loadRun } from '../../../../harness/store/load.ts';
import { findFalseCauses } from '../../../support/proofs/index.ts';
import { splitbrain } from '../command.ts';
import { type Outcome, outcomeOfTest } from '../outcome.ts';
import { type Bug, copyServers } from './bugs.ts';

const SEEDS_MAX = 20;

export interface Demonstration {
  readonly isShown: boolean;
  readonly summary: string;
}

/** The targets' clients are correct, so a report that points at them is wrong. So is a false sentence about a fault. */
async function findFalseWords(directory: string): Promise<string[]> {
  const record = await loadRun(directory);
  const problems = record.results.checks.flatMap((check) => check.problems);
  return [
    ...problems.flatMap(({ clientHint }) => clientHint ?? []),
    ...[findClientBug({ problems })].flatMap((problem) => problem?.sentence ?? []),
    ...findFalseCauses(record),
  ];
}

/** The patched server must fail the witness's checker, and the correct server must pass with the same seed. */
export async function runWitness(bug: Bug, signal: AbortSignal): Promise<Demonstration> {
  const { checker = 'linearizable' } = bug.witness;
  using store = mkdtempDisposableSync(join(tmpdir(), 'yardstick-'));
  const { target, removePatch } = copyServers(bug, join(store.path, 'servers'));
  const schedule = join(store.path, 'faults.json');
  writeFileSync(schedule, JSON.stringify(bug.witness.faults));
  const falseWords: string[] = [];
  const test = async (seed: number, runs: number): Promise<Outcome[]> => {
    const args = [
      'test',
      target,
      '--runtime',
      'sim',
      '--schedule',
      schedule,
      ...bug.witness.options.split(' '),
    ];
    const seeds = ['--seed', `${seed}`, '--runs', `${runs}`, '--fail-fast'];
    const { stdout } = await splitbrain(
      [...args, ...seeds, '--no-shrink', '--out', store.path, '--json'],
      signal,
    );
    const lines = stdout.trim().split('\n');
    for (const line of lines) falseWords.push(...(await findFalseWords(JSON.parse(line).directory)));
    return lines.map((line, index) => outcomeOfTest(line, { seed: seed + index, caughtBy: checker }, 0));
  };
  // The command stops after a run that does not pass, also if that run is unknown.
  const outcomes: Outcome[] = [];
  while (outcomes.length < SEEDS_MAX && !outcomes.some(({ found }) => found))
    outcomes.push(...(await test(outcomes.length + 1, SEEDS_MAX - outcomes.length)));
  const seed = outcomes.find(({ found }) => found)?.seed;
  if (seed === undefined) return { isShown: false, summary: `none of ${SEEDS_MAX} seeds fails ${checker}` };
  removePatch();
  const [correct] = await test(seed, 1);
  if (falseWords.length > 0) return { isShown: false, summary: `a report is wrong: ${falseWords[0]}` };
  const isShown = correct.failed + correct.notJudged === 0;
  const verdict = isShown ? 'passes' : 'DOES NOT PASS';
  return { isShown, summary: `seed ${seed} fails ${checker}, and the correct server ${verdict}` };
}
