/**
 * Writes the mocha test that lies beside the `repro.json` of a simulated run (repro.ts). The test replays the repro,
 * and fails until the bug is fixed, so a user can commit both files as a regression test.
 */
import module from 'node:module';
import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { readJson } from '../../base/files/json-file.ts';
import { writeRunFile } from '../../base/files/run-file.ts';
import { printable } from '../../base/words.ts';
import { RUN_FILES } from '../../store/directory.ts';
import type { Failure, Versions } from '../../store/results.ts';
import { isPath } from '../../run/target/reference.ts';
import type { Scenario } from './scenario.ts';

interface TestSubject {
  readonly scenario: Pick<Scenario, 'target' | 'variant'>;
  readonly failure: Failure;
  readonly versions: Versions;
}

export function writeMochaFile(directory: string, subject: TestSubject): void {
  const fileName = chooseFileName(directory);
  writeRunFile(directory, fileName, formatTest(subject, fileName));
}

/** Unless the nearest package.json says `"type": "module"`, Node.js needs the extension `.mts` for an ES module. */
function chooseFileName(directory: string): string {
  const manifest = module.findPackageJSON(pathToFileURL(join(directory, RUN_FILES.repro)));
  const { type } = (manifest === undefined ? {} : readJson(manifest)) as { readonly type?: unknown };
  return type === 'module' ? 'repro.test.ts' : 'repro.test.mts';
}

function formatTest({ scenario, failure, versions }: TestSubject, fileName: string): string {
  const variant = scenario.variant === undefined ? '' : `, variant ${scenario.variant}`;
  const target = isPath(scenario.target) ? basename(scenario.target) : scenario.target;
  const title = `should pass the checker "${failure.kind}" in the run of ${RUN_FILES.repro}`;
  return `/**
 * Fails until this bug is fixed: ${toCommentLine(failure.summary)}
 * Found by splitbrain ${versions.splitbrain}.
 * Run it with \`npx mocha ${fileName}\`; \`npx splitbrain replay ${RUN_FILES.repro}\` shows more.
 */
import { assertMended } from 'splitbrain/explore';

describe(${toStringLiteral(`${target}${variant}`)}, function () {
  this.timeout(600_000);

  it(${toStringLiteral(title)}, async () => {
    await assertMended(new URL(${toStringLiteral(`./${RUN_FILES.repro}`)}, import.meta.url));
  });
});
`;
}

/** Makes a text safe for one line of a block comment. The text may quote the system under test. */
function toCommentLine(text: string): string {
  return printable(text.replaceAll(/\s+/g, ' ')).replaceAll('*/', '* /');
}

function toStringLiteral(text: string): string {
  return `'${text.replaceAll('\\', '\\\\').replaceAll("'", "\\'").replaceAll('\n', ' ')}'`;
}
