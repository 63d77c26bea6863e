/** A user's project with a merge gate, in a git repository of its own. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseXml } from '../xml.ts';
import { type CliOptions, type CliResult, ROOT, temporaryDirectory } from './cli.ts';
import { runCommand } from './command-lines.ts';

/** The options of an entry whose runs take milliseconds. */
export const QUICK = {
  target: './oracle.ts',
  runtime: 'sim',
  nemesis: 'none',
  timeLimit: '1s',
  concurrency: 2,
  rate: 20,
  runs: 2,
  shrink: false,
} as const;

export class Project {
  readonly #directory = temporaryDirectory();
  readonly path = this.#directory.path;

  constructor(config: object) {
    this.git('init', '--quiet');
    this.configure(config);
    this.answer('right');
    this.commit();
  }

  write(name: string, text: string | Buffer): void {
    mkdirSync(dirname(join(this.path, name)), { recursive: true });
    writeFileSync(join(this.path, name), text);
  }

  read(name: string): string {
    return readFileSync(join(this.path, name), 'utf8');
  }

  configure(config: object, name = 'splitbrain.config.ts'): void {
    const imports = "import { defineSuite } from 'splitbrain/suite';";
    this.write(name, `${imports}\nexport default defineSuite(${JSON.stringify(config)});`);
  }

  /** Makes the target give these answers. All but `right` are failures. */
  answer(...answers: string[]): void {
    const text = readFileSync(join(ROOT, 'test/fixtures/targets/oracle-target.ts'), 'utf8');
    this.write('oracle.ts', text.replace("['right']", JSON.stringify(answers)));
  }

  git(...words: string[]): string {
    const settings = ['user.name=test', 'user.email=test@example.invalid', 'commit.gpgsign=false'];
    const options = { cwd: this.path, encoding: 'utf8', stdio: 'pipe' } as const;
    return execFileSync('git', [...settings.flatMap((setting) => ['-c', setting]), ...words], options).trim();
  }

  /** Returns the commit. */
  commit(): string {
    this.git('add', '--', '*.ts');
    this.git('commit', '--quiet', '--allow-empty', '--message', 'change');
    return this.git('rev-parse', 'HEAD');
  }

  /** `line` is split at spaces. */
  run(line: string, options: CliOptions = {}): Promise<CliResult> {
    return runCommand(line.split(' '), { cwd: this.path, ...options });
  }

  /** Requires that exit code, JUnit, the terminal, Markdown and the page all give this verdict. */
  async assertGate(line: string, expected: Expected, options: CliOptions = {}): Promise<string> {
    const { code, stdout, stderr } = await this.run(line, options);
    assert.equal(code, expected.code, `${stdout}${stderr}`);
    const store = /--out (\S+)/.exec(line)?.[1] ?? 'store';
    const cases = parseXml(this.read(`${store}/junit.xml`)).children[0].children.slice(1);
    assert.deepEqual(
      cases.map(({ children }) => children.find(({ name }) => name !== 'system-out')?.name ?? 'passed'),
      expected.junit,
    );
    const word = code === 0 ? 'PASS' : code === 1 ? 'FAIL' : 'UNKNOWN';
    assert.ok(stdout.startsWith(word), stdout);
    assert.ok(this.read(`${store}/summary.md`).startsWith(`## ${word}: `));
    assert.ok(this.read(`${store}/index.html`).includes(`<span class="word">${word}</span>`));
    assert.match(stdout.replaceAll(/\s+/g, ' '), expected.says);
    assert.ok(stdout.split('\n').length <= 25, stdout);
    return stdout;
  }

  remove(): void {
    this.#directory.remove();
  }
}

export interface Expected {
  readonly code: number;
  /** The outcome of each case, in the order of their names. */
  readonly junit: readonly ('passed' | 'failure' | 'error' | 'skipped')[];
  readonly says: RegExp;
}
