/** `npm run tool -- mutants --causes`: finds each variant as a user would, and tests the causes in its report. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findTestbed } from '../../../harness/stock/testbed.ts';
import { EXIT } from '../../../harness/base/errors.ts';
import { readRepro } from '../../../harness/run/repro/repro.ts';
import type { Diagnosis } from '../../../harness/store/results.ts';
import { readResults } from '../../../harness/store/shapes.ts';
import { describeNeeds } from '../../../reports/cause.ts';
import { describeCertain } from '../../../reports/certain.ts';
import type { ExplorationReport } from '../../../reports/index.ts';
import { runsMistake, untruths } from './untruths.ts';
import { splitbrain } from './command.ts';
import { FULL } from './effort.ts';
import type { Measuring } from './measure.ts';
import { nameOf, type Row } from './row.ts';
import { triesOf } from './tries.ts';

const SHRINKING = ['--shrink-budget', '10s'];

const RESULTS = {
  missed: 'Not found, or no small run',
  untrue: 'A cause is NOT NEEDED',
  proved: 'All causes are needed',
  unproved: 'No cause is named',
  atEvent: "The named event runs the variant's own code",
  before: 'Only an event that led to it does',
  elsewhere: 'None of these events does',
  noEvent: 'No event is named',
};

type Result = keyof typeof RESULTS;

export async function measureCauses(
  rows: readonly Row[],
  measuring: Omit<Measuring, 'out'>,
  search: number,
): Promise<number> {
  const { say, signal } = measuring;
  const variants = rows.filter(({ runtime, broken }) => runtime === 'sim' && broken !== undefined);
  const names = new Map<string, string[]>();
  for (const [index, row] of variants.entries()) {
    if (signal.aborted) return EXIT.harness;
    const name = `${row.target.name} ${nameOf(row).variant}`;
    say(`[${index + 1} of ${variants.length}] ${name}`);
    const out = mkdtempSync(join(tmpdir(), 'causes-'));
    try {
      for (const result of await resultsOf(row, search, { ...measuring, out }))
        names.set(result, [...(names.get(result) ?? []), name]);
    } finally {
      rmSync(out, { recursive: true, force: true });
    }
  }
  for (const [result, words] of Object.entries(RESULTS)) {
    const own = names.get(result) ?? [];
    const list = own.length === 0 || result === 'proved' || result === 'atEvent' ? '' : `: ${own.join(', ')}`;
    say(`${words}: ${own.length} of ${variants.length}${list}`);
  }
  if (names.has('untrue')) return EXIT.invalid;
  return names.has('missed') || !names.has('proved') ? EXIT.harness : EXIT.valid;
}

async function resultsOf(row: Row, search: number, { out, signal, say }: Measuring): Promise<Result[]> {
  // If that search finds nothing, the next two may.
  for (const { args } of triesOf(row, FULL, () => []).slice(search - 1, search + 2)) {
    const command = [...args.filter((word) => word !== '--no-shrink'), ...SHRINKING, '--out', out, '--json'];
    const found = (JSON.parse((await splitbrain(command, signal)).stdout) as ExplorationReport).found.at(0);
    const diagnosis = found && (await diagnosisIn(found.directory, signal));
    if (found === undefined || diagnosis === undefined) continue;
    const { scenario } = readRepro(join(found.directory, 'repro.json'));
    const wrong = await untruths(diagnosis, scenario, await findTestbed(scenario.target));
    const { needs, certain } = diagnosis;
    for (const line of [...(describeNeeds(diagnosis) ?? []), ...wrong]) say(`  ${line}`);
    const cause = wrong.length > 0 ? 'untrue' : needs === undefined ? 'unproved' : 'proved';
    if (certain === undefined) return [cause, 'noEvent'];
    say(`  ${describeCertain(certain)}`);
    if (runsMistake(certain.event)) return [cause, 'atEvent'];
    return [cause, certain.earlier.some(runsMistake) ? 'before' : 'elsewhere'];
  }
  return ['missed'];
}

/** Goes on with `shrink` if the search had too little time, as the report advises. */
async function diagnosisIn(directory: string, signal: AbortSignal): Promise<Diagnosis | undefined> {
  const { needs, certain } = readResults(directory).diagnosis ?? {};
  if (needs === undefined || certain === undefined) await splitbrain(['shrink', directory, '--json'], signal);
  return readResults(directory).diagnosis;
}
