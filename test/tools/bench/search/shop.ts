/** The tutorial's shop in the simulator. Each time is that of a whole `explore` command, with its start and reports. */
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { SHOP, createShop, fixShop } from '../../../support/e2e/shop.ts';
import { timeSearch } from '../../track-record/explore.ts';
import type { Benchmark, Measurement } from '../benchmark.ts';

const SEARCHES = 10;
const GOAL = { findMs: 5000, shrinkMs: 30_000, requests: 4, runs: 1000 };

type Search = (...flags: string[]) => ReturnType<typeof timeSearch>;

async function* inShop(
  isFixed: boolean,
  measure: (search: Search) => AsyncIterable<Measurement>,
): AsyncIterable<Measurement> {
  const folder = temporaryDirectory();
  try {
    await createShop(folder.path);
    if (isFixed) await fixShop(folder.path);
    yield* measure((...flags) => timeSearch([SHOP, '--runtime=sim', ...flags], { cwd: folder.path }));
  } finally {
    folder.remove();
  }
}

const formatCpu = (ms: number): string => `CPU ${(ms / 1000).toFixed(1)} s`;

/** Each search begins at a random seed, as a user's does. Its failure is then found again, and shrunk. */
async function* findAndShrink(search: Search): AsyncIterable<Measurement> {
  for (let number = 1; number <= SEARCHES; number++) {
    const { report, output, tookMs, cpuMs } = await search('--no-shrink');
    const { seed, after = 1, summary = output } = report?.found.at(0) ?? {};
    const wrong = summary.includes('"never oversold" is violated') ? undefined : summary;
    const outcome = `seed ${seed}, searched for ${report?.elapsedMs.toFixed(0)} ms, ${formatCpu(cpuMs)}`;
    yield {
      name: `search ${number}: find`,
      operations: after,
      ms: tookMs,
      goalMs: GOAL.findMs,
      outcome,
      wrong,
    };
    if (wrong !== undefined) continue;
    const again = await search(`--seeds=${seed}..${seed}`);
    const { operations = Infinity, faults, tried = 1 } = again.report?.found.at(0)?.shrunk ?? {};
    yield {
      name: `search ${number}: shrink and find the cause`,
      operations: tried,
      ms: again.tookMs,
      goalMs: GOAL.shrinkMs,
      outcome: `requests: ${operations}, faults: ${faults}, ${formatCpu(again.cpuMs)}`,
      wrong: operations > GOAL.requests ? `more than ${GOAL.requests} requests` : undefined,
    };
  }
}

async function* pass(search: Search): AsyncIterable<Measurement> {
  const { report, output, tookMs, cpuMs } = await search(`--seeds=${GOAL.runs}`, '--no-shrink');
  const isPass = report?.valid === true && report.unknown + report.thin === 0;
  const outcome = `${report?.operations} requests, ${formatCpu(cpuMs)}`;
  yield {
    name: `${GOAL.runs} runs`,
    operations: GOAL.runs,
    ms: tookMs,
    outcome,
    wrong: isPass ? undefined : output,
  };
}

export const shop: readonly Benchmark[] = [
  { name: 'shop-broken', run: () => inShop(false, findAndShrink) },
  { name: 'shop-fixed', run: () => inShop(true, pass) },
];
