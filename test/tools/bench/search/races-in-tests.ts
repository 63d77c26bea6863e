/**
 * `races -- <tests>` beside the same tests alone. SPLITBRAIN_BACKENDS names a JSON file with a list of installed
 * projects: `{ name, directory, tests, migrate?, database?, env? }`.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { sum } from '../../../../harness/base/collections.ts';
import { quoted } from '../../../../harness/base/shell.ts';
import { toArguments } from '../../../../harness/plan/options.ts';
import { loadRaceSubject } from '../../../../harness/races/kind/plan.ts';
import { runSender } from '../../../../harness/races/sources/record/senders.ts';
import { TcpProxy } from '../../../../harness/cluster/links/tcp-proxy.ts';
import { Relay } from '../../../../harness/cluster/links/relay.ts';
import { hostAndPort } from '../../../../harness/cluster/access.ts';
import { searchRaces } from '../../../fixtures/external/races/search.ts';
import type { Benchmark, Measurement } from '../benchmark.ts';

const GOAL_RATIO = 3;
const VERDICTS = ['pass', 'fail', 'unknown'];

/** The migration and the tests, on databases that are running already, and without the statement proxy. */
async function timeAlone({
  directory,
  tests,
  migrate = 'true',
  database,
  env,
}): Promise<[ms: number, exit: unknown]> {
  const { runtime } = await loadRaceSubject(
    join(directory, 'package.json'),
    {},
    { budgetMs: 1, tests, database },
  );
  const cluster = runtime.create({
    runId: `bench-in-tests-${process.pid}`,
    nodes: runtime.nodes,
    options: {},
    seed: '1',
    directory: '',
    progress: () => undefined,
  });
  const fixed = new TcpProxy();
  try {
    await cluster.start();
    await cluster.system.application.setReachable('db', false);
    const port = Number(URL.parse(database)?.port);
    const forward = (inbound) => {
      const relay = new Relay(inbound, { forth: [], back: [] });
      relay.open(hostAndPort(cluster.endpoint('db')).port);
      return relay;
    };
    if (port > 0) await fixed.listen(forward, port);
    const variables = { ...env, ...cluster.system.describeInstance('127.0.0.1:1').env };
    const run = (command) =>
      runSender(`cd ${quoted(directory)}; ${command}`, variables, '/dev/null', new AbortController().signal);
    const begunMs = performance.now();
    assert.equal(await run(migrate), 0, migrate);
    const exit = await run(tests);
    return [performance.now() - begunMs, exit];
  } finally {
    fixed.close();
    await cluster.stop();
  }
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
      const { name, directory: cwd, env, ...flags } = backend;
      // The first run fills the caches of the project's compiler.
      await timeAlone(backend);
      const [aloneMs, exit] = await timeAlone(backend);
      const begunMs = performance.now();
      const { code, pairs } = await searchRaces('./package.json', toArguments(flags), { cwd, env });
      all.push(
        compare(
          `${name}: ${VERDICTS[code]}, ${pairs.length} pairs; alone, exit code ${exit}`,
          performance.now() - begunMs,
          aloneMs,
        ),
      );
      yield all.at(-1);
    }
    yield compare('all together', sum(all.map(({ ms }) => ms)), sum(all.map(({ values }) => values.aloneMs)));
  },
};
