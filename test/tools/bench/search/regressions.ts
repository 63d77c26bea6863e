/**
 * Measures whether regressions outlast a change of timing: `npm run bench -- regressions`. The first variant of every
 * target is found by `splitbrain explore` and saved by `splitbrain keep`. The simulator's latencies and start times are
 * then changed. The regression should still catch its variant, and must be green for the correct target.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findTestbed } from '../../../../harness/stock/testbed.ts';
import { evaluatorHere } from '../../../../harness/explore/evaluate/evaluate.ts';
import { readRepro } from '../../../../harness/run/repro/repro.ts';
import { targets } from '../../../../targets/index.ts';
import { splitbrain, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { tryWithOtherTiming } from '../../../support/targets/other-timing.ts';
import type { Benchmark, Measurement } from '../benchmark.ts';

const CAUGHT_MIN = 18;
/** Each search has seeds of its own, because one seed gives every target the same faults. */
const SEEDS_EACH = 1000;

export const regressions: Benchmark = {
  name: 'regressions',
  async *run() {
    const measured: Measurement[] = [];
    for (const target of Object.keys(targets)) {
      const project = temporaryDirectory();
      const firstSeed = (measured.length + 1) * SEEDS_EACH;
      const one = await measure(target, firstSeed, project.path).finally(() => project.remove());
      measured.push(one);
      yield one;
    }
    const count = (name: string): number => measured.filter(({ values }) => values?.[name] === 1).length;
    yield {
      name: 'all targets',
      operations: measured.length,
      ms: measured.reduce((sum, { ms }) => sum + ms, 0),
      outcome:
        `${count('caught')} caught${count('caught') < CAUGHT_MIN ? ' (MISSED)' : ''}, ` +
        `${count('byReplay')} of them by the replay alone; ${count('green')} green for the correct target`,
    };
  },
};

async function measure(target: string, firstSeed: number, cwd: string): Promise<Measurement> {
  const testbed = await findTestbed(target);
  const [variant] = Object.keys(testbed.target.variants ?? {});
  const name = `${target} ${variant}`;
  writeFileSync(
    join(cwd, 'splitbrain.config.mjs'),
    `export default ${JSON.stringify({ tests: [{ target }] })};`,
  );
  const seeds = `${firstSeed}..${firstSeed + SEEDS_EACH - 1}`;
  await splitbrain(['explore', target, '--variant', variant, '--seeds', seeds, '--no-shrink'], { cwd });
  const kept = await splitbrain(['keep', 'store/latest', '--name', 'kept'], { cwd });
  if (kept.code !== 0) return { name, operations: 1, ms: 0, wrong: kept.stderr };
  const begun = performance.now();
  const regression = readRepro(join(cwd, 'regressions/kept.json'));
  const { caughtBy, falseAlarm } = await tryWithOtherTiming(regression, evaluatorHere(testbed));
  return {
    name,
    operations: 1,
    ms: performance.now() - begun,
    outcome: caughtBy === undefined ? 'NOT CAUGHT' : `caught by its ${caughtBy}`,
    values: {
      caught: Number(caughtBy !== undefined),
      byReplay: Number(caughtBy === 'replay'),
      green: Number(falseAlarm === undefined),
    },
    ...(falseAlarm !== undefined && { wrong: `on the correct target: ${falseAlarm}` }),
  };
}
