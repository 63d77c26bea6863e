/** `splitbrain report`: writes the reports of a run again from its directory, or the suite page of a whole store. */
import { Command } from 'commander';
import { HarnessError } from '../base/errors.ts';
import { saveWarnings } from '../store/save.ts';
import { openInBrowser } from '../tasks/pages/browser.ts';
import { isPage, rewriteReports, type ReportOptions } from '../tasks/pages/rewrite.ts';
import { print, printNote } from './common/print.ts';

const EXAMPLES = `
Examples:
  splitbrain report store/latest                 write the reports of the newest run
  splitbrain report store/latest --open          and open the page in the browser
  splitbrain report store/raft/20260301T120000Z-1 --format junit
  splitbrain report store                        write index.html and summary.md, with all runs in the directory

If splitbrain was killed during a run, the run has no verdict yet, so this command checks the run's history first. The
verdict is FAIL if the history shows a violation, and otherwise UNKNOWN.`;

export function reportCommand(): Command {
  return new Command('report')
    .argument('<run>', 'a run directory such as store/latest, or a whole results directory')
    .option('--format <names>', 'report formats to write, comma-separated (default: all)')
    .option(
      '--baseline <store>',
      'results directory to compare with; a failure is marked as new if that directory does not have it ' +
        '(default: runs of earlier commits)',
    )
    .option('--open', 'open the HTML report in the browser')
    .addHelpText('after', EXAMPLES)
    .action(report);
}

async function report(path: string, options: ReportOptions): Promise<void> {
  const say = (line: string): void => void process.stderr.write(`· ${line}\n`);
  const { paths, notes, problems } = await rewriteReports(path, options, say);
  for (const note of notes) printNote(note);
  for (const written of paths) print(written);
  const page = paths.find(isPage);
  if (options.open === true && page !== undefined) await openInBrowser(page);
  if (problems.length > 0) throw new HarnessError(saveWarnings({ notes: [], problems }).join('\n'));
}
