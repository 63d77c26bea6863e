/** Says at the end of a search what it has not tested. Some of that keeps it from passing, and the rest is a note. */
import { formatList } from '../../base/words.ts';
import type { AppSession } from '../execution/app-session.ts';
import { isNamed } from '../planning/selection.ts';
import type { SearchContext } from './context.ts';
import type { Tally } from './tally.ts';

export async function noteLimits({ tally, options }: SearchContext, session: AppSession): Promise<void> {
  const { system, log, isInTests, profile } = session;
  const { needsRestart, ignoresInstance } = profile.data;
  const { part, only = [] } = options.settings;
  const isExplained = tally.isEmpty || (isInTests && tally.isUnknown);
  if (tally.writers.size === 0 && !isExplained)
    tally.markUnknown(
      [],
      'No request changed any data but bookkeeping, so nothing was tested. Race requests that write',
    );
  for (const requests of part === undefined ? only : [])
    if (!tally.planned.some((planned) => isNamed(planned, requests)))
      tally.markUnknown(requests, `The recording has no state from which to race ${requests.join(' and ')}`);
  if (isInTests)
    tally.note('The tests run the application in one process, so a mutex inside it may hide a race.');
  else if (system.entries.length === 1)
    tally.note('There was one instance, so a mutex inside its process may hide a race.');
  else if (ignoresInstance)
    tally.note(
      'A request ignored the instance that it was given, so a mutex inside a process may hide a race.',
    );
  if (needsRestart.size > 0 && !isInTests)
    tally.note(
      `The instances remember ${formatList([...needsRestart])}, so they were restarted for each such trial.`,
    );
  const unused = part === undefined && only.length === 0 ? profile.ignored.unused : [];
  if (unused.length > 0)
    tally.note(`No request changed ${formatList(unused)}, which the target ignores. Check the spelling.`);
  if (log.unlogged.length > 0)
    tally.note(`The data of ${formatList(log.unlogged)} was neither compared nor taken back.`);
  await noteWorkers(tally, session);
}

async function noteWorkers(tally: Tally, { application, background, profile }: AppSession): Promise<void> {
  const { workers } = background;
  const { polls } = profile.jobs;
  const callers = await application.listCallers();
  for (const worker of workers.filter((node) => !callers.includes(node)))
    tally.markUnknown(
      [],
      `The worker ${worker} never connected to a service, so no job of it was tested. ` +
        'Make it use the addresses that it is given, or remove it from the target',
    );
  const withJobs = [...profile.data.workers, ...polls.flatMap(({ senders }) => [...senders])];
  const idle = workers.filter((node) => callers.includes(node) && !withJobs.includes(node));
  if (idle.length > 0) tally.note(`Untested: ${formatList(idle)}, because no request led to a job there.`);
  if (polls.some(({ senders }) => senders.size === 1))
    tally.note(
      'A queue has its workers in one process. Unless that runs jobs concurrently, no two of them were raced.',
    );
  const { names } = profile.queues;
  if (names.length > 0) tally.note(`Not compared, because it is a queue's own data: ${names.join(', ')}.`);
}
