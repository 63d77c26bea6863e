/**
 * `npm run bench -- [name…]` runs the benchmarks and prints a table. `--json <file>` also writes the results to a file,
 * and `--record` keeps them for the manual. Each benchmark here has a page that uses it; delete it with its last use.
 */
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { BENCH_RESULTS } from '../figures/speed.ts';
import type { Benchmark, Measurement } from './benchmark.ts';
import { isolation } from './checkers/isolation.ts';
import { weakIsolation } from './checkers/isolation-weak.ts';
import { files } from './checkers/linearizable-files.ts';
import { porcupine, timeouts } from './checkers/linearizable-porcupine.ts';
import { faults } from './faults.ts';
import { growth } from './growth.ts';
import { harnessCpu, recording, secrets } from './harness-cpu.ts';
import { reportPage } from './report-page.ts';
import { racesInTests } from './search/races-in-tests.ts';
import { races } from './search/races.ts';
import { shrinking } from './search/shrinking.ts';
import { steps } from './search/steps.ts';
import { simulator } from './simulator.ts';
import { applications } from './simulator/applications.ts';
import { idleCluster } from './simulator/idle-cluster.ts';
import { guest } from './vm/guest.ts';

const benchmarks = [
  files,
  porcupine,
  timeouts,
  isolation,
  weakIsolation,
  simulator,
  applications,
  idleCluster,
  shrinking,
  ...steps,
  ...guest,
  ...races,
  racesInTests,
  faults,
  harnessCpu,
  recording,
  secrets,
  reportPage,
  ...growth,
];

function row({ name, operations, ms, ...about }: Measurement): string {
  const each = ((ms * 1000) / operations).toFixed(2);
  const rate = Math.round((operations / ms) * 1000).toLocaleString('en');
  const numbers = `${ms.toFixed(1).padStart(10)} ms ${each.padStart(10)} µs each${rate.padStart(14)} /s`;
  return `  ${name.padEnd(52)}${numbers}${remarks({ ms, ...about })}\n`;
}

/** Names the goal only if it was missed. */
function remarks({
  ms,
  firstMs,
  goalMs,
  outcome,
  wrong,
  peakMiB,
}: Omit<Measurement, 'name' | 'operations'>): string {
  const said = [
    firstMs === undefined ? '' : `first ${firstMs.toFixed(1)} ms`,
    peakMiB === undefined ? '' : `peak ${peakMiB.toFixed(0)} MiB`,
    outcome ?? '',
    goalMs !== undefined && ms > goalMs ? `MISSED ${goalMs.toFixed(0)} ms` : '',
    wrong === undefined ? '' : `WRONG: ${wrong}`,
  ];
  const known = said.filter((text) => text !== '').join(', ');
  return known === '' ? '' : `   ${known}`;
}

const { values, positionals } = parseArgs({
  options: { json: { type: 'string' }, record: { type: 'boolean' } },
  allowPositionals: true,
});
/** `linearizable` also selects `linearizable-files` and the like. */
const isChosen = ({ name }: Benchmark): boolean =>
  positionals.length === 0 || positionals.some((part) => name === part || name.startsWith(`${part}-`));
const results: Record<string, Measurement[]> = {};
for (const benchmark of benchmarks.filter(isChosen)) {
  process.stdout.write(`${benchmark.name}\n`);
  const measurements: Measurement[] = [];
  for await (const measurement of await benchmark.run()) {
    measurements.push(measurement);
    process.stdout.write(row(measurement));
  }
  results[benchmark.name] = measurements;
  if (values.record) await BENCH_RESULTS.keep({ name: benchmark.name, measurements });
}
if (values.json !== undefined) writeFileSync(values.json, `${JSON.stringify(results, null, 2)}\n`);
