/**
 * `vm-shrinking`: a search of three minutes for each bug of the Go store, with the default shrinking. Three of four
 * finds should shrink to at most six faults within five minutes, and each repro must give the same run five times.
 * SPLITBRAIN_TARGETS selects some of the bugs, such as `no-sync,no-verify`.
 */
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PROGRESS } from '../../../../harness/history/progress.ts';
import { loadRun } from '../../../../harness/store/load.ts';
import { readRecording } from '../../../support/vm.ts';
import { listSubjects, prepareTarget } from '../../mutants/yardstick/real/subjects.ts';
import { type Benchmark, type Measurement, medianOf } from '../benchmark.ts';
import { prepare, run } from './guest.ts';

const SERVER = 'hashicorp-raft';
const GOAL = { faults: 6, ms: 300_000, share: 0.75 };
const REPLAYS = 5;

/** Undefined if the search has missed the bug. */
async function findAndShrink(
  target: string,
  name: string,
  param: string,
  out: string,
): Promise<Measurement | undefined> {
  const { found } = await run(
    'explore',
    target,
    '--runtime',
    'vm',
    '--param',
    param,
    '--budget',
    '3m',
    '--out',
    out,
  );
  if (found.length === 0) return undefined;
  const [{ directory, shrunk }] = found;
  const { results } = await loadRun(directory);
  const faultsBefore = results.faults.filter(({ family }) => family !== PROGRESS).length;
  const { faults = faultsBefore, tookMs = 0 } = shrunk ?? {};

  const recordings = [];
  for (let count = 0; count < REPLAYS; count++) {
    const replay = await run('replay', join(directory, 'repro.json'), '--out', out);
    if (replay.results.valid === false) recordings.push(JSON.stringify(readRecording(replay.directory)));
  }
  const replays = recordings.filter((recording) => recording === recordings[0]).length;
  return {
    name,
    operations: 1,
    ms: tookMs,
    goalMs: GOAL.ms,
    outcome: `${faultsBefore} faults became ${faults}; ${replays} of ${REPLAYS} replays failed alike`,
    values: { faultsBefore, faults, tries: shrunk?.tried ?? 0, replays },
    ...(replays < REPLAYS && { wrong: 'a repro must replay exactly' }),
  };
}

export const guestShrinking: Benchmark = {
  name: 'vm-shrinking',
  async *run() {
    using scratch = mkdtempDisposableSync(join(tmpdir(), 'bench-vm-'));
    const target = prepareTarget(SERVER, scratch.path);
    await prepare(target);
    const bugs = listSubjects()
      .filter(({ server, isCorrect }) => server === SERVER && !isCorrect)
      .filter(({ name }) => process.env.SPLITBRAIN_TARGETS?.split(',').includes(name) ?? true);
    const finds: Measurement[] = [];
    for (const { name, param } of bugs) {
      const find = await findAndShrink(target, name, param, join(scratch.path, name));
      if (find === undefined) continue;
      finds.push(find);
      yield find;
    }
    const small = finds.filter(({ ms, values }) => values.faults <= GOAL.faults && ms <= GOAL.ms).length;
    yield {
      name: 'all finds',
      operations: finds.length,
      ms: medianOf(finds.map(({ ms }) => ms)) ?? 0,
      outcome: `${finds.length} of ${bugs.length} bugs found; ${small} shrunk to at most ${GOAL.faults} faults in time`,
      values: { bugs: bugs.length, finds: finds.length, small },
      ...((small === 0 || small < GOAL.share * finds.length) && {
        wrong: 'three of four finds should be small',
      }),
    };
  },
};
