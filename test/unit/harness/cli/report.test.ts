/** `splitbrain report`: what it writes, what it prints, what it refuses. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { reportCommand } from '../../../../harness/cli/report.ts';
import { UsageError } from '../../../../harness/base/errors.ts';
import { sampleRecord } from '../../../support/run-record.ts';
import { storeRun } from '../../../support/store.ts';

describe('splitbrain report', () => {
  let directory = '';

  beforeEach(() => {
    const { plan, results, history } = sampleRecord({ valid: true, operations: 100 });
    directory = mkdtempSync(join(tmpdir(), 'splitbrain-report-'));
    writeFileSync(join(directory, 'test.json'), JSON.stringify(plan));
    writeFileSync(join(directory, 'results.json'), JSON.stringify(results));
    writeFileSync(
      join(directory, 'history.jsonl'),
      history.map((entry) => `${JSON.stringify(entry)}\n`).join(''),
    );
  });

  afterEach(() => rmSync(directory, { recursive: true, force: true }));

  const run = (...args: string[]): Promise<unknown> => reportCommand().parseAsync(args, { from: 'user' });
  const written = (): string[] =>
    ['report.html', 'junit.xml'].filter((file) => existsSync(join(directory, file)));

  it('should write all reports', async () => {
    await quietly(() => run(directory));
    assert.deepEqual(written(), ['report.html', 'junit.xml']);
  });

  it('should write only those that are asked for, and print their paths', async () => {
    const printed = await quietly(() => run(directory, '--format', 'junit'));
    assert.deepEqual(written(), ['junit.xml']);
    assert.equal(printed, `${join(directory, 'junit.xml')}\n`);
  });

  it('should write the other reports if one cannot be written, and then fail', async () => {
    mkdirSync(join(directory, 'report.html'));
    await assert.rejects(
      quietly(() => run(directory)),
      { name: 'HarnessError', message: /The report html could not be written/ },
    );
    assert.ok(existsSync(join(directory, 'junit.xml')));
  });

  it('should write the suite page for a store', async () => {
    const store = join(directory, 'store');
    storeRun(store, 1, true);
    assert.equal(
      await quietly(() => run(store)),
      `${join(store, 'index.html')}\n${join(store, 'summary.md')}\n`,
    );
    await assert.rejects(run(store, '--format', 'junit'), /--format is for a single run/);
    await assert.rejects(run(directory, '--baseline', store), /--baseline is for a directory of runs/);
  });

  it('should say where the page is when nothing here can open it', async () => {
    const { PATH } = process.env;
    const write = process.stderr.write.bind(process.stderr);
    let said = '';
    process.env['PATH'] = directory;
    process.stderr.write = (text: string | Uint8Array): boolean => {
      said += String(text);
      return true;
    };
    try {
      await quietly(() => run(directory, '--open'));
    } finally {
      process.stderr.write = write;
      process.env['PATH'] = PATH;
    }
    assert.match(said, /note: no browser can open the page here; open .+report\.html yourself/);
  });

  it('should refuse an unknown report, a directory that is no run, and --open without a page', async () => {
    const cases: [args: string[], expected: RegExp][] = [
      [[directory, '--format', 'pdf'], /--format: there is no report "pdf"; there are html, junit/],
      [[join(directory, 'nowhere')], /not a run directory/],
      [[directory, '--format', 'junit', '--open'], /--open needs the HTML report; add html/],
    ];
    for (const [args, expected] of cases) {
      await assert.rejects(
        run(...args),
        (error) => error instanceof UsageError && expected.test(error.message),
      );
    }
    assert.deepEqual(written(), []);
  });
});

/** What the action prints to standard output, instead of printing it. */
async function quietly(action: () => Promise<unknown>): Promise<string> {
  const write = process.stdout.write.bind(process.stdout);
  let printed = '';
  process.stdout.write = (text: string | Uint8Array): boolean => {
    printed += String(text);
    return true;
  };
  try {
    await action();
  } finally {
    process.stdout.write = write;
  }
  return printed;
}
