/**
 * Tells the user what a search for races has not tested. Each source of requests (sources/) calls this at its end.
 * A gap that makes a pass meaningless, such as that no request has written anything, makes the verdict unknown. A
 * smaller gap becomes a note in the report. The search's tally collects both. *Bookkeeping* is data that a request
 * writes whatever its outcome is, such as an access log. An *instance* is one process that serves requests.
 */
import { formatList } from '../../base/words.ts';
import type { RaceSettings } from '../../history/external/races.ts';
import type { AppSession } from '../execution/app-session.ts';
import { matchesGivenNames } from '../planning/selection.ts';
import type { SearchContext } from './context.ts';
import type { Tally } from './tally.ts';

export async function reportLimits({ tally, options }: SearchContext, session: AppSession): Promise<void> {
  reportUntestedRequests(tally, session, options.settings);
  reportInstanceLimits(tally, session);
  reportUncomparedData(tally, session, options.settings);
  await reportUntestedJobs(tally, session);
}

function reportUntestedRequests(tally: Tally, session: AppSession, { part, only = [] }: RaceSettings): void {
  // The message would mislead if no request was selected, or if the user's tests have a more specific problem.
  const hasOtherExplanation = tally.isEmpty || (session.isInTests && tally.hasUnknownReasons);
  if (tally.writingRequests.size === 0 && !hasOtherExplanation)
    tally.markUnknown(
      [],
      'No request changed any data but bookkeeping, so nothing was tested. Race requests that write',
    );
  // With `--shard`, a pair that `--only` names may belong to another shard.
  const isShard = part !== undefined;
  if (isShard) return;
  for (const requests of only)
    if (!tally.plannedRequests.some((planned) => matchesGivenNames(planned, requests)))
      tally.markUnknown(requests, `The recording has no state from which to race ${requests.join(' and ')}`);
}

function reportInstanceLimits(tally: Tally, { system, isInTests, profile }: AppSession): void {
  const { needsRestart, ignoresInstance } = profile.data;
  if (isInTests)
    tally.addNote('The tests run the application in one process, so a mutex inside it may hide a race.');
  else if (system.entries.length === 1)
    tally.addNote('There was one instance, so a mutex inside its process may hide a race.');
  else if (ignoresInstance)
    tally.addNote(
      'A request ignored the instance that it was given, so a mutex inside a process may hide a race.',
    );
  if (needsRestart.size > 0 && !isInTests)
    tally.addNote(
      `The instances remember ${formatList([...needsRestart])}, so they were restarted for each such trial.`,
    );
}

function reportUncomparedData(
  tally: Tally,
  { log, profile }: AppSession,
  { part, only = [] }: RaceSettings,
): void {
  // Only a search of all requests can tell that an entry of the target's `ignore` matches nothing.
  const isCompleteSearch = part === undefined && only.length === 0;
  const unusedEntries = isCompleteSearch ? profile.ignored.unusedEntries : [];
  if (unusedEntries.length > 0)
    tally.addNote(
      `No request changed ${formatList(unusedEntries)}, which the target ignores. Check the spelling.`,
    );
  if (log.unlogged.length > 0)
    tally.addNote(`The data of ${formatList(log.unlogged)} was neither compared nor taken back.`);
}

/** Reports on the workers, which take background jobs from a queue by polling it. */
async function reportUntestedJobs(
  tally: Tally,
  { application, background, profile }: AppSession,
): Promise<void> {
  const { workers } = background;
  const { polls } = profile.jobs;
  const connectedNodes = await application.listCallers();
  for (const worker of workers.filter((node) => !connectedNodes.includes(node)))
    tally.markUnknown(
      [],
      `The worker ${worker} never connected to a service, so no job of it was tested. ` +
        'Make it use the addresses that it is given, or remove it from the target',
    );
  // A node counts as tested if it has run a job, or if it polls a queue from which another node has taken a job.
  const testedNodes = [...profile.data.workers, ...polls.flatMap(({ senders }) => [...senders])];
  const idleWorkers = workers.filter((node) => connectedNodes.includes(node) && !testedNodes.includes(node));
  if (idleWorkers.length > 0)
    tally.addNote(`Untested: ${formatList(idleWorkers)}, because no request led to a job there.`);
  if (polls.some(({ senders }) => senders.size === 1))
    tally.addNote(
      'A queue has its workers in one process. Unless that runs jobs concurrently, no two of them were raced.',
    );
  const queueTables = profile.queues.uncomparedNames;
  if (queueTables.length > 0)
    tally.addNote(`Not compared, because it is a queue's own data: ${queueTables.join(', ')}.`);
}
