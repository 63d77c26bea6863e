/** Writes the coverage of a search or a suite: the lcov file, and beside it the list of what no run has reached. */
import { accessSync, constants, mkdirSync, statSync } from 'node:fs';
import { basename, dirname, join, parse, resolve } from 'node:path';
import { type CoverageReport, coverageReport, lcovText, unreachedText } from '../../../reports/coverage.ts';
import { UsageError, messageOf } from '../../base/errors.ts';
import { writeRunFile } from '../../base/files/run-file.ts';
import { fromHere } from '../../base/shell.ts';
import type { FileCoverage } from '../../explore/coverage/tally.ts';

export const LCOV = 'lcov.info';

/** Makes the file's directory. Throws a UsageError, so that a long search does not fail at its end. */
export function prepareLcovFile(file: string): void {
  try {
    if (file === '' || statSync(file, { throwIfNoEntry: false })?.isFile() === false)
      throw new Error('it is not a file');
    if (/\.[cm]?[jt]s$/.test(file)) throw new Error('it has the name of a source file');
    mkdirSync(dirname(file), { recursive: true });
    accessSync(dirname(file), constants.W_OK);
  } catch (error) {
    throw new UsageError(
      `--coverage: cannot write "${file}": ${messageOf(error)}; name a file such as coverage/${LCOV}`,
      { cause: error },
    );
  }
}

/** If a file cannot be written, only a note is printed, because the verdict does not depend on it. */
export function writeCoverage(coverage: readonly FileCoverage[], file: string): CoverageReport {
  const report = coverageReport(coverage);
  const lcov = fromHere(resolve(file));
  const list = join(dirname(lcov), `${parse(lcov).name}.unreached.txt`);
  try {
    writeRunFile(dirname(lcov), basename(lcov), lcovText(coverage));
    writeRunFile(dirname(list), basename(list), unreachedText(report));
    return { ...report, written: { lcov, list } };
  } catch (error) {
    process.stderr.write(`note: ${messageOf(error)}\n`);
    return report;
  }
}
