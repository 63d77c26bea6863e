/**
 * The search of `splitbrain races --record`. It records the requests of the user's tests or of a person, then undoes
 * the data step by step, and races each request from the data on which it was sent.
 *
 * If a change of the schema loses some segments, the tests run again on fresh databases, and are paused at the end of
 * each such segment while it is raced. A paused test may time out, but it has sent its requests by then.
 */
import { join } from 'node:path';
import { fromHere } from '../../../base/shell.ts';
import type { AppSession } from '../../execution/app-session.ts';
import { TIMESTAMP_GAP_MS } from '../../execution/background.ts';
import type { SearchContext } from '../../search/context.ts';
import { reportLimits } from '../../search/limits.ts';
import { PairCoverage, type RecordedSelection } from './coverage.ts';
import { whileWatchingFiles } from './files.ts';
import { recordRequests } from './record.ts';
import { Recorder } from './recorder.ts';
import { withRedo } from './redo.ts';
import { whilePaused } from './senders.ts';

/**
 * A recorded request counts as done when the application has sent no statement for this long. The wait follows every
 * request, so it is long only if the application is known to work in the background.
 */
const QUIET_MS = { withoutBackground: 5, withBackground: 250 };

/** One run of the user's command on one start of the application. */
interface RecordingRun {
  readonly search: SearchContext;
  /** Knows which pairs have been raced. Both runs of the command share it. */
  readonly coverage: PairCoverage;
  readonly session: AppSession;
}

/** @param command a shell command, or `true` if a person sends the requests */
export async function searchRecorded(search: SearchContext, command: string | true): Promise<void> {
  const { cluster, withFreshCluster } = search.options;
  const coverage = new PairCoverage(search);
  await search.withSession(cluster, async (session) => {
    try {
      const lostEnds = await whileWatchingFiles(search, session, () =>
        recordAndRace({ search, coverage, session }, command),
      );
      // A second run helps only where a lost segment has pairs that no other segment has covered.
      const openEnds = coverage.prepareRerun({ includesPostponed: true }).map(({ end }) => end);
      const endsToRace = new Set(openEnds).intersection(lostEnds);
      // What a person has sent cannot be recorded again.
      if (endsToRace.size > 0 && command !== true) {
        const rerun = (freshSession: AppSession): Promise<void> =>
          whileWatchingFiles(search, freshSession, () =>
            rerunWithPauses({ search, coverage, session: freshSession }, command, endsToRace),
          );
        await withFreshCluster((freshCluster) => search.withSession(freshCluster, rerun));
      }
    } finally {
      coverage.reportOpenPairs();
    }
    await reportLimits(search, session);
  });
}

/** Records without pauses, and then races the last segment. Returns the `SegmentId.end` of each lost segment. */
async function recordAndRace(run: RecordingRun, command: string | true): Promise<Set<string>> {
  const { search, coverage, session } = run;
  const { directory, say, signal } = search.options;
  const isManual = command === true;
  await session.background.watchIdle();
  const begunMs = performance.now();
  const lostEnds = new Set<string>();
  const recorder = createRecorder(run, { isRerun: false, onLostEnd: (end) => lostEnds.add(end) });
  const { unknownReasons, notes } = await recordRequests({
    command,
    file: fromHere(join(directory, 'record.log')),
    system: session.system,
    recorder,
    fileWriters: search.fileWriters,
    say,
    signal: isManual ? signal : search.createTimeLimit(),
  });
  // The time that a person takes does not count against the budget.
  if (isManual) search.deadlineMs += performance.now() - begunMs;
  for (const reason of unknownReasons) search.tally.markUnknown([], reason);
  for (const note of notes) search.tally.addNote(note);
  await session.background.settle(TIMESTAMP_GAP_MS);
  const selections = coverage.planSegment(await recorder.finishSegment());
  coverage.assertOnlyIsKnown();
  search.showProgress('running each request alone');
  const raceAll = async (): Promise<void> => {
    for (const selection of selections) await raceAndConfirm(run, selection);
  };
  await search.fileWriters.whileSendingCopies(raceAll, { isLast: true });
  return lostEnds;
}

/**
 * Runs the command again, and races each wanted segment before the segment's last request gets its response.
 *
 * @param remainingEnds the `SegmentId.end` of each wanted segment. Each is removed when the command reaches it.
 */
async function rerunWithPauses(
  run: RecordingRun,
  command: string,
  remainingEnds: Set<string>,
): Promise<void> {
  const { search, coverage, session } = run;
  const { directory, say } = search.options;
  say('running the tests again, to race their requests before they change the schema');
  await session.background.awaitStartupWork();
  const recorder = createRecorder(run, { isRerun: true });
  const allRaced = new AbortController();
  await recordRequests({
    command,
    file: fromHere(join(directory, 'record-2.log')),
    system: session.system,
    recorder,
    fileWriters: search.fileWriters,
    say: search.showProgress,
    signal: AbortSignal.any([search.createTimeLimit(), allRaced.signal]),
    async afterRequest(processes) {
      const endsWantedSegment = remainingEnds.delete(recorder.end);
      if (!endsWantedSegment) return;
      await whilePaused(processes, async () => {
        await session.background.settle(TIMESTAMP_GAP_MS);
        const selections = coverage.planSegment(await recorder.finishSegment());
        const raceAll = (): Promise<void> =>
          withRedo(session, selections, (selection) => raceAndConfirm(run, selection));
        await search.fileWriters.whileSendingCopies(raceAll, { isLast: remainingEnds.size === 0 });
      });
      if (remainingEnds.size === 0) allRaced.abort();
    },
  });
  // If the budget or an interruption has stopped the command, this throws, so that the report names that reason.
  if (remainingEnds.size > 0) search.checkTime();
}

function createRecorder(
  { search, coverage, session }: RecordingRun,
  { isRerun, onLostEnd }: { isRerun: boolean; onLostEnd?: (end: string) => void },
): Recorder {
  const quietMs = search.profile.data.hasBackground ? QUIET_MS.withBackground : QUIET_MS.withoutBackground;
  return new Recorder({
    log: session.log,
    noise: search.profile.noise,
    routes: search.routes,
    isRerun,
    async settle() {
      const readings = await session.background.settle(quietMs);
      search.profile.learnQueries(readings);
      return readings;
    },
    onLost(segment, reason) {
      onLostEnd?.(segment.end);
      coverage.addLostSegment(segment, reason);
    },
    onUnraced: coverage.addUnraced,
  });
}

/**
 * Races the pairs of one starting state, and reproduces what looks wrong after a fresh start. That start only restarts
 * the instances, because the recorded ids and tokens would not be valid on fresh databases.
 */
function raceAndConfirm(
  { search, coverage, session }: RecordingRun,
  selection: RecordedSelection,
): Promise<void> {
  return search.confirmAfter(coverage.race(session, selection), async () => {
    await session.restart();
    await search.findings.confirm(session, selection.state);
  });
}
