/**
 * Tells the user what a search has not tested. A gap that makes a pass meaningless, such as that no request has written
 * anything, makes the verdict unknown. A smaller gap becomes a note in the report.
 */
import { formatList } from '../../base/words.ts';
import type { RaceSettings } from '../../history/external/races.ts';
import type { AppSession } from '../execution/app-session.ts';
import { matchesGivenNames } from '../planning/selection.ts';
import type { SearchContext } from './context.ts';
import type { Tally } from './tally.ts';

export async function reportLimits({ tally, options }: SearchContext, session: AppSession): Promise<void> {
  reportUntestedRequests(tally, session, options.settings);
  reportRestarts(tally, session);
  reportUncomparedData(tally, session, options.settings);
  await reportUntestedJobs(tally, session, options.settings);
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

function reportRestarts(tally: Tally, { isInTests, profile }: AppSession): void {
  const { needsRestart } = profile.data;
  if (needsRestart.size > 0 && !isInTests)
    tally.addNote(
      `The instances remember ${formatList([...needsRestart])}, so they were restarted for each such trial. ` +
        'The search is faster without caches.',
    );
}

function reportUncomparedData(
  tally: Tally,
  { log, profile }: AppSession,
  { part, only = [] }: RaceSettings,
): void {
  for (const service of log.unlogged.filter((name) => !profile.ignored.isIgnored(name)))
    tally.markUnknown(
      [],
      `splitbrain can neither compare nor restore the data of the service ${service}, so a race there would not ` +
        `show. If that data does not matter, add ignore: ['${service}'] to the target`,
    );
  // Only a search of all requests can tell that an entry of the target's `ignore` matches nothing.
  const isCompleteSearch = part === undefined && only.length === 0;
  const unusedEntries = isCompleteSearch ? profile.ignored.unusedEntries : [];
  if (unusedEntries.length > 0)
    tally.addNote(
      `No request changed ${formatList(unusedEntries)}, which the target ignores. Check the spelling.`,
    );
}

async function reportUntestedJobs(
  tally: Tally,
  { application, background, profile }: AppSession,
  { part, only }: RaceSettings,
): Promise<void> {
  tally.checkRedeliveries();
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
  // The request with the job may lie outside a selection, or in another shard.
  const isWholeSearch = only === undefined && (part?.count ?? 1) === 1;
  if (idleWorkers.length > 0 && isWholeSearch)
    tally.markUnknown(
      [],
      `No request led to a job of ${formatList(idleWorkers)}, so no job there was tested. ` +
        "Add a request that does, shorten the job's delay, or remove the worker from the target",
    );
  if (polls.some(({ senders }) => senders.size === 1))
    tally.addNote(
      'A queue has its workers in one process. Unless that runs jobs concurrently, no two of them were raced.',
    );
  const queueTables = profile.queues.uncomparedNames;
  if (queueTables.length > 0)
    tally.addNote(`Not compared, because it is a queue's own data: ${queueTables.join(', ')}.`);
}
