/** `splitbrain report`: writes the reports of a run again from its directory, or the suite page of a whole store. */
import { spawn } from 'node:child_process';
import { basename, resolve } from 'node:path';
import { Command } from 'commander';
import { HarnessError, UsageError, didYouMean } from '../base/errors.ts';
import type { Reporter } from '../store/reporter.ts';
import { isRunDirectory } from '../store/directory.ts';

const EXAMPLES = `
Examples:
  splitbrain report store/latest                 write the reports of the newest run
  splitbrain report store/latest --open          and open the page in the browser
  splitbrain report store/raft/20260301T120000Z-1 --format junit
  splitbrain report store                        write index.html and summary.md, with all runs of the store

A run that was killed is checked first. Its verdict is FAIL if it shows a violation, and otherwise UNKNOWN.`;

interface ReportOptions {
  readonly format?: string;
  readonly baseline?: string;
  readonly open?: boolean;
}

export function reportCommand(): Command {
  return new Command('report')
    .description("write a run's reports again, or the suite page of a store")
    .argument('<run>', "the run's directory, such as store/latest, or a store")
    .option('--format <names>', 'names of reports, separated by commas (default: all)')
    .option('--baseline <store>', 'a failure is new if this store lacks it (default: earlier commits)')
    .option('--open', 'open the page in the browser')
    .addHelpText('after', EXAMPLES)
    .action(async (path: string, options: ReportOptions) => {
      const { listStore } = await import('../store/list.ts');
      const { findJournals } = await import('../suite/journal.ts');
      const isStore = !isRunDirectory(path) && listStore(path).length + findJournals(path).length > 0;
      return isStore ? reportStore(path, options) : reportRun(path, options);
    });
}

async function reportStore(store: string, { format, baseline, open }: ReportOptions): Promise<void> {
  if (format !== undefined) throw new UsageError(`--format is for a single run, and ${store} is a store`);
  const { writeSuite } = await import('../tasks/pages/suite-page.ts');
  const { page, summary } = await writeSuite(store, baseline);
  process.stdout.write(`${page}\n${summary}\n`);
  if (open === true) await openInBrowser(page);
}

async function reportRun(run: string, options: ReportOptions): Promise<void> {
  if (options.baseline !== undefined)
    throw new UsageError(`--baseline is for a store with runs, and ${run} is none`);
  const { reporters } = await import('../stock/reports.ts');
  const { saveWarnings, writeReports } = await import('../store/save.ts');
  const chosen = chooseReporters(reporters, options.format);
  const page = chosen.find((reporter) => reporter.file.endsWith('.html'));
  if (options.open === true && page === undefined) {
    throw new UsageError('--open needs the page; add html to --format');
  }
  const { finishRun } = await import('../tasks/common/recheck.ts');
  const record = await finishRun(resolve(run), (line) => process.stderr.write(`· ${line}\n`));
  const { paths, notes, problems } = await writeReports(record.directory, record, chosen);
  for (const note of [...record.notes, ...notes]) process.stderr.write(`note: ${note}\n`);
  for (const path of paths) process.stdout.write(`${path}\n`);
  const written = paths.find((path) => basename(path) === page?.file);
  if (options.open === true && written !== undefined) await openInBrowser(written);
  if (problems.length > 0) throw new HarnessError(saveWarnings({ notes: [], problems }).join('\n'));
}

function chooseReporters(reporters: readonly Reporter[], format: string | undefined): readonly Reporter[] {
  if (format === undefined) return reporters;
  return format.split(',').map((name) => {
    const reporter = reporters.find((candidate) => candidate.name === name.trim());
    if (reporter !== undefined) return reporter;
    const known = reporters.map((candidate) => candidate.name);
    throw new UsageError(
      `--format: there is no report "${name.trim()}"${didYouMean(name.trim(), known)}; there are ${known.join(', ')}`,
    );
  });
}

const OPENERS: Partial<Record<NodeJS.Platform, readonly [command: string, ...args: string[]]>> = {
  darwin: ['open'],
  win32: ['cmd', '/c', 'start', ''],
};

/** How long an opener may take to fail. One that succeeds may run until the user closes the browser. */
const OPENER_GIVES_UP_MS = 3000;

/** Asks the system to show a file. If it cannot, a note tells the user to open the path. */
async function openInBrowser(path: string): Promise<void> {
  const [command, ...args] = OPENERS[process.platform] ?? ['xdg-open'];
  const child = spawn(command, [...args, path], { detached: true, stdio: 'ignore' });
  const opened = await new Promise<boolean>((resolve) => {
    child.on('error', () => resolve(false));
    child.on('exit', (code) => resolve(code === 0));
    setTimeout(resolve, OPENER_GIVES_UP_MS, true).unref();
  });
  child.unref();
  if (!opened) process.stderr.write(`note: ${command} cannot open the page here; open ${path} yourself\n`);
}
