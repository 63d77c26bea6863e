/** Runs a command in an edited copy of a folder of test/fixtures/cases, and asserts its verdict and its reason. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, temporaryDirectory } from './cli.ts';
import { runCommand } from './command-lines.ts';

interface Case {
  readonly command: string;
  /** The content of splitbrain.config.ts. */
  readonly config?: object;
  /** Further copies of the folder's files: the source, by destination. */
  readonly copies?: Readonly<Record<string, string>>;
  readonly edits?: readonly (readonly [file: string, old: string | RegExp, replacement: string])[];
  /** Whether the command prints its default summary. Other tests get that of `--verbose`. */
  readonly isBrief?: boolean;
  readonly exit: number | readonly number[];
  /** Matches the output, in which each run of white space is one space. */
  readonly says: RegExp;
  readonly check?: (output: string, store: string) => void | Promise<void>;
}

export function testCases(folder: string, cases: Readonly<Record<string, Case>>): void {
  for (const [title, one] of Object.entries(cases))
    it(title, async () => {
      const copy = temporaryDirectory();
      try {
        writeProject(folder, one, copy.path);
        const env = one.isBrief === true ? { SPLITBRAIN_VERBOSE: undefined } : {};
        const { code, stdout, stderr } = await runCommand(one.command.split(' '), { cwd: copy.path, env });
        const output = (stdout + stderr).replaceAll(/\s+/g, ' ');
        assert.ok([one.exit].flat().includes(code), `exit code ${code}\n${stdout}${stderr}`);
        assert.match(output, one.says);
        await one.check?.(output, join(copy.path, 'store'));
      } finally {
        copy.remove();
      }
    });
}

export function writeProject(
  folder: string,
  { config, copies = {}, edits = [] }: Partial<Case>,
  project: string,
): void {
  cpSync(join(ROOT, 'test/fixtures/cases', folder), project, { recursive: true });
  symlinkSync(join(ROOT, 'node_modules'), join(project, 'node_modules'));
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }');
  if (config !== undefined)
    writeFileSync(join(project, 'splitbrain.config.ts'), `export default ${JSON.stringify(config)};`);
  for (const [to, from] of Object.entries(copies)) cpSync(join(project, from), join(project, to));
  for (const [file, old, replacement] of edits) {
    const text = readFileSync(join(project, file), 'utf8');
    const edited = text.replace(old, replacement);
    assert.notEqual(edited, text, `${file} has no ${old}`);
    writeFileSync(join(project, file), edited);
  }
}
