/** `splitbrain job watch`: follows all jobs of a running cluster, from the oldest event that its master has. */
import { printable } from '../../../harness/base/words.ts';
import { jobName, newsOf, progressLine } from '../report/job-words.ts';
import { JobBook, type JobChange } from '../../../checkers/computation/jobs.ts';
import { cut } from '../../../reports/words.ts';
import { sleep } from '../../../harness/base/time.ts';
import { interruptibly, type Watch } from '../../../harness/tasks/common/cluster-steps.ts';
import { untilAborted } from '../../../harness/tasks/common/own-cluster.ts';
import { terminalObserver } from '../../../harness/tasks/common/terminal.ts';
import { Master, MasterGone, POLL_MS } from './master.ts';

/** How many of the newest jobs are tracked. Ended jobs stay, because their last attempts may report later. */
const JOBS_KEPT = 1000;

export async function watchJobs(address: string): Promise<void> {
  // The progress is this command's result, so it goes to standard output.
  const observer = terminalObserver(false, process.stdout);
  try {
    await interruptibly(
      (line) => observer.phase(line),
      (signal) => Promise.race([untilAborted(signal), follow(address, { observer, signal })]),
      'the jobs keep running',
    );
  } catch (error) {
    // A test removes its cluster at the end, so a master that disappears is not an error.
    if (!(error instanceof MasterGone)) throw error;
    observer.phase(error.message);
  } finally {
    observer.end();
  }
}

async function follow(address: string, { observer, signal }: Watch): Promise<void> {
  const master = await Master.at(address, signal);
  const book = new JobBook();
  observer.phase(`following the jobs at ${address} until Ctrl-C`);
  while (process.stdout.writable) {
    await sleep(POLL_MS, signal);
    const lines = (await master.events()).flatMap((entry) => describeChange(book.take(entry)));
    if (lines.length === 0 || signal.aborted) continue;
    for (const line of lines) observer.phase(printable(line));
    for (const id of [...book.jobs.keys()].slice(0, -JOBS_KEPT)) book.jobs.delete(id);
    const running = [...book.jobs.values()].filter(({ state }) => state === 'running').reverse();
    const live = (): string => running.map((job) => `${jobName(job)}: ${progressLine(job)}`).join(' | ');
    if (running.length > 0) observer.watch((columns) => cut(printable(live()), columns));
  }
}

function describeChange(change: JobChange | undefined): string[] {
  if (change === undefined) return [];
  const { kind, job } = change;
  const error = kind === 'job' && job.error !== undefined ? [job.error] : [];
  return [...newsOf(change), ...error].map((line) => `${jobName(job)}: ${line}`);
}
