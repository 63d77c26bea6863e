/**
 * `npm run tool -- mutants`: measures how often each broken variant of each target is found, and whether the correct
 * targets pass. `--help` describes it, and results.json has the results. With `--catalogue`, it measures mutants
 * instead, and with `--yardstick` the bugs of ordinary servers.
 */
import { CommanderError } from 'commander';
import { findRuntime, faults, targets as registry } from '../../../harness/stock/registry.ts';
import { interruptibly } from '../../../harness/tasks/common/cluster-steps.ts';
import { EXIT, HarnessError, UsageError } from '../../../harness/base/errors.ts';
import { loadTarget } from '../../../harness/run/target/load-target.ts';
import { formatDuration } from '../../../harness/base/time.ts';
import { describeVersion, writeRows } from '../figures/result-file.ts';
import { faultsOfTry } from './container-faults.ts';
import { FULL, QUICK } from './effort.ts';
import { measure, type Measuring } from './measure.ts';
import { parseOptions, type MutantsOptions } from './options.ts';
import { missingRows, readResults, shortcomings, withRow, RESULTS, type MeasuredRow } from './results.ts';
import { chooseRows, nameOf, type Row } from './row.ts';
import { triesOf } from './tries.ts';

const say = (line: string): void => void process.stdout.write(`${line}\n`);

async function mutants(options: MutantsOptions): Promise<number> {
  if (options.catalogue !== undefined) {
    // Imported only here, because it loads the TypeScript compiler.
    const { measureCatalogue } = await import('./catalogue/measure.ts');
    const commit = describeVersion();
    return interruptibly(say, (signal) =>
      measureCatalogue(options, commit, { out: options.out, signal, say }),
    );
  }
  if (options.yardstick !== undefined) {
    const { measureYardstick } = await import('./yardstick/measure.ts');
    return interruptibly(say, (signal) => measureYardstick(options, { out: options.out, signal, say }));
  }
  const targets = await Promise.all(Object.values(registry).map(loadTarget));
  const known = chooseRows(targets, {}).map(nameOf);
  const chosen = chooseRows(targets, options);
  const rows = options.missing === true ? missingRows(readResults(), chosen) : chosen;
  const keep = async (row: MeasuredRow): Promise<void> => {
    if (options.quick === true && options.record !== true) return;
    // Read the file again each time, because another such command may be measuring other rows.
    await writeRows(withRow(readResults(), row, known), RESULTS);
  };
  return interruptibly(say, (signal) => measureAll(rows, options, { out: options.out, signal, say }, keep));
}

/** Continues with the next row if one cannot be measured. */
async function measureAll(
  rows: readonly Row[],
  { quick }: MutantsOptions,
  measuring: Measuring,
  keep: (row: MeasuredRow) => Promise<void>,
): Promise<number> {
  const effort = quick === true ? QUICK : FULL;
  const begun = performance.now();
  const measured: MeasuredRow[] = [];
  const failed: string[] = [];
  for (const [index, row] of rows.entries()) {
    if (measuring.signal.aborted) break;
    const name = nameOf(row);
    const words = `${name.target} ${name.variant}, ${name.runtime}`;
    say(`[${index + 1} of ${rows.length}, ${formatDuration(performance.now() - begun)} so far] ${words}`);
    const docker = findRuntime('docker');
    const tries = triesOf(row, effort, (nth) => faultsOfTry(row.target, nth, faults, docker));
    try {
      const done = { ...name, version: describeVersion(), tries: await measure(row, tries, measuring) };
      measured.push(done);
      await keep(done);
    } catch (error) {
      if (!(error instanceof HarnessError)) throw error;
      say(`  not measured: ${error.message}`);
      failed.push(`${words}: not measured`);
    }
  }
  const short = shortcomings(measured, effort);
  say(`${measured.length} of ${rows.length} rows measured, in ${formatDuration(performance.now() - begun)}`);
  for (const line of [...short, ...failed]) say(`  ${line}`);
  if (short.length > 0) return EXIT.invalid;
  return measured.length < rows.length ? EXIT.harness : EXIT.valid;
}

try {
  process.exitCode = await mutants(parseOptions(process.argv.slice(2)));
} catch (error) {
  if (error instanceof CommanderError) process.exitCode = error.exitCode === 0 ? EXIT.valid : EXIT.usage;
  else if (error instanceof UsageError || error instanceof HarnessError) {
    process.stderr.write(`${error.message}\n`);
    process.exitCode = error instanceof UsageError ? EXIT.usage : EXIT.harness;
  } else throw error;
}
