/**
 * `races -- <tests>` beside the same tests alone. SPLITBRAIN_BACKENDS names a JSON file with a list of installed
 * projects: `{ name, directory, tests, migrate?, database?, env? }`.
 */
import { readFileSync } from 'node:fs';
import { sum } from '../../../../harness/base/collections.ts';
import { toArguments } from '../../../../harness/plan/options.ts';
import { type Searched, searchRaces } from '../../../fixtures/external/races/search.ts';
import type { Benchmark, Measurement } from '../benchmark.ts';

const GOAL_RATIO = 5;
/** A migration must use its database. */
const CONNECT = `node -e 'net.connect(process.env.PGPORT ?? process.env.MYSQL_TCP_PORT).resume().end()'`;
const VERDICTS = ['pass', 'fail', 'unknown'];

async function timeSearch({
  name: _,
  directory: cwd,
  env,
  ...flags
}): Promise<[ms: number, found: Searched]> {
  const begunMs = performance.now();
  const found = await searchRaces('./package.json', toArguments(flags), { cwd, env });
  return [performance.now() - begunMs, found];
}

/** The tests run as a migration, because that gets the servers at the project's addresses, and is not recorded. */
async function timeAlone({ migrate = 'true', tests, ...backend }): Promise<number> {
  const [withMs] = await timeSearch({ ...backend, migrate: `${migrate} && ${tests}`, tests: 'true' });
  const [withoutMs] = await timeSearch({ ...backend, migrate: CONNECT, tests: 'true' });
  return withMs - withoutMs;
}

function compare(name: string, ms: number, aloneMs: number): Measurement {
  const outcome = `${(ms / aloneMs).toFixed(1)} times ${(aloneMs / 1000).toFixed(1)} s`;
  return { name, operations: 1, ms, goalMs: GOAL_RATIO * aloneMs, outcome, values: { aloneMs } };
}

export const racesInTests: Benchmark = {
  name: 'races-in-tests',
  async *run() {
    const { SPLITBRAIN_BACKENDS: list } = process.env;
    if (list === undefined) return;
    const all: Measurement[] = [];
    for (const backend of JSON.parse(readFileSync(list, 'utf8'))) {
      // The search comes first, so it pays for filling the caches of the project's compiler.
      const [ms, { code, pairs }] = await timeSearch(backend);
      all.push(
        compare(`${backend.name}: ${VERDICTS[code]}, ${pairs.length} pairs`, ms, await timeAlone(backend)),
      );
      yield all.at(-1);
    }
    yield compare('all together', sum(all.map(({ ms }) => ms)), sum(all.map(({ values }) => values.aloneMs)));
  },
};
