/**
 * `npm run tool -- mutants --catalogue --causes`: counts how often the event that a diagnosis names runs the patched
 * code. Searching and shrinking are bounded by runs, so the counts do not depend on the speed of the machine.
 */
import { execFile } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { EXIT } from '../../../../harness/base/errors.ts';
import type { ExplorationReport } from '../../../../reports/index.ts';
import { splitbrain } from '../command.ts';
import type { Measuring } from '../measure.ts';
import { outcomeOfTest } from '../outcome.ts';
import { readFindings } from './findings.ts';
import type { Located } from './locate-event.ts';
import type { Mistake } from './mistake.ts';
import { plant } from './patch.ts';

const SEARCH_RUNS = 60;
const LOCATE = join(import.meta.dirname, 'locate-event.ts');

const RESULTS: Record<Located['result'], string> = {
  missed: 'No failure was found that needs the patch',
  atEvent: 'The named event runs a patched statement',
  before: 'Only an event shown before it does',
  elsewhere: 'None of these events does',
  noEvent: 'No event is named',
};

/** Returns the exit code. Repros stay in `out`, and a later measurement starts from them. */
export async function measureEvents(mutants: readonly Mistake[], measuring: Measuring): Promise<number> {
  const { say, signal } = measuring;
  const all: Located[] = [];
  for (const [index, mutant] of mutants.entries()) {
    const scratch = mkdtempSync(join(tmpdir(), 'mutants-'));
    try {
      all.push(await locate(mutant, scratch, measuring));
    } catch (error) {
      if (signal.aborted) return EXIT.harness;
      throw error;
    } finally {
      rmSync(scratch, { recursive: true, force: true });
    }
    say(`[${index + 1} of ${mutants.length}] ${mutant.name}: ${RESULTS[all[index].result]}`);
  }
  for (const [result, label] of Object.entries(RESULTS))
    say(`${label}: ${all.filter((one) => one.result === result).length} of ${all.length}`);
  const byChance = all.reduce((sum, { chance }) => sum + chance, 0);
  say(`An event picked at random would run a patched statement: ${byChance.toFixed(1)} of ${all.length}`);
  return all.every(({ result }) => result === 'missed') ? EXIT.harness : EXIT.valid;
}

async function locate(mutant: Mistake, scratch: string, { out, signal }: Measuring): Promise<Located> {
  const { nodeArgs } = plant(mutant.patch, scratch);
  const repro = resolve(out, 'mutants', mutant.name, 'repro.json');
  if (!existsSync(repro)) {
    const found = await findFailure(mutant, nodeArgs, scratch, signal);
    if (found === undefined) return { result: 'missed', chance: 0 };
    cpSync(found, repro);
  }
  const { stdout } = await promisify(execFile)(process.execPath, [...nodeArgs, LOCATE, repro], { signal });
  return JSON.parse(stdout) as Located;
}

/** Searches from the recorded failing seed on, and returns the path of a repro that fails only with the patch. */
async function findFailure(
  { name, target, witness }: Mistake,
  nodeArgs: readonly string[],
  scratch: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const finding = readFindings().find((one) => one.name === name);
  const search = [finding?.search, finding?.witness, finding?.longer].find((one) => one?.verdict === 'found');
  if (search === undefined) return undefined;
  const narrow = search === finding?.search ? [] : (witness?.split(' ') ?? []);
  const seeds = `${search.seed}..${Number(search.seed) + SEARCH_RUNS - 1}`;
  const output = ['--out', scratch, '--json'];
  const explore = ['explore', target, ...narrow, '--seeds', seeds, '--jobs', '1', '--no-shrink', ...output];
  const { found } = JSON.parse((await splitbrain(explore, signal, nodeArgs)).stdout) as ExplorationReport;
  if (found.length === 0) return undefined;
  const repro = resolve(found[0].directory, 'repro.json');
  const { stdout, tookMs } = await splitbrain(['replay', repro, ...output], signal);
  return outcomeOfTest(stdout, { seed: 0 }, tookMs).found ? undefined : repro;
}
