/**
 * `--record`: races the requests that tests, or a person, send to the instances. The tests run undisturbed, and the
 * races follow. If the tests have changed the schema meanwhile, they run again on a fresh cluster, and are paused
 * before each such change. A test may then time out, but its requests have been sent.
 */
import { join } from 'node:path';
import { fromHere } from '../../../base/shell.ts';
import { GAP_MS } from '../../execution/background.ts';
import type { SearchContext } from '../../search/context.ts';
import type { AppSession } from '../../execution/app-session.ts';
import { noteLimits } from '../../search/limits.ts';
import { Coverage, type RecordedSelection, withRedo } from './coverage.ts';
import { recordRequests } from './record.ts';
import { Recorder } from './recorder.ts';
import { whilePaused } from './senders.ts';

/** The silence after which the work of a request is over, without and with background work. */
const QUIET_MS = { plain: 5, background: 250 };

interface Run {
  readonly search: SearchContext;
  readonly coverage: Coverage;
  readonly session: AppSession;
}

export async function searchRecorded(search: SearchContext, command: string | true): Promise<void> {
  const { cluster, withFreshCluster } = search.options;
  const coverage = new Coverage(search);
  await search.withSession(cluster, async (session) => {
    try {
      const lost = await recordAndRace({ search, coverage, session }, command);
      const ends = new Set(coverage.reopen().flatMap(({ end }) => (lost.has(end) ? end : [])));
      if (ends.size > 0 && command !== true) {
        const rerun = (fresh: AppSession): Promise<void> =>
          raceInPauses({ search, coverage, session: fresh }, command, ends);
        await withFreshCluster((other) => search.withSession(other, rerun));
      }
    } finally {
      coverage.report();
    }
    await noteLimits(search, session);
  });
}

/** Returns the ends of the segments that no undo has reached. */
async function recordAndRace(run: Run, command: string | true): Promise<Set<string>> {
  const { search, coverage, session } = run;
  const { directory, say, signal, onCredentials } = search.options;
  await session.background.watchIdle();
  const begunMs = performance.now();
  const lost = new Set<string>();
  const recorder = createRecorder(run, lost);
  const { unknownReasons, notes } = await recordRequests({
    command,
    file: fromHere(join(directory, 'record.log')),
    system: session.system,
    recorder,
    say,
    signal: command === true ? signal : search.limitTime(),
  });
  onCredentials([...recorder.secrets]);
  if (command === true) search.deadlineMs += performance.now() - begunMs;
  for (const reason of unknownReasons) search.tally.markUnknown([], reason);
  for (const note of notes) search.tally.note(note);
  await session.background.settle(GAP_MS);
  const selections = coverage.plan(await recorder.cut());
  coverage.assertOnlyIsKnown();
  search.showProgress('running each request alone');
  for (const selection of selections) await raceState(run, selection);
  return lost;
}

/** @param ends those of the segments that are raced before their last request gets its response */
async function raceInPauses(run: Run, command: string, ends: Set<string>): Promise<void> {
  const { search, coverage, session } = run;
  const { directory, say, onCredentials } = search.options;
  say('running the tests again, to race their requests before they change the schema');
  await session.background.awaitCalm();
  const recorder = createRecorder(run);
  const done = new AbortController();
  await recordRequests({
    command,
    file: fromHere(join(directory, 'record-2.log')),
    system: session.system,
    recorder,
    say: search.showProgress,
    signal: AbortSignal.any([search.limitTime(), done.signal]),
    async afterRequest(group) {
      if (!ends.delete(recorder.end)) return;
      onCredentials([...recorder.secrets]);
      await whilePaused(group, async () => {
        await session.background.settle(GAP_MS);
        const selections = coverage.plan(await recorder.cut());
        await withRedo(session, selections, (selection) => raceState(run, selection));
      });
      if (ends.size === 0) done.abort();
    },
  });
  if (ends.size > 0) search.checkTime();
}

function createRecorder({ search, coverage, session }: Run, lost?: Set<string>): Recorder {
  const quietMs = QUIET_MS[search.profile.data.hasBackground ? 'background' : 'plain'];
  return new Recorder({
    log: session.log,
    noise: search.profile.noise,
    routes: search.routes,
    isRerun: lost === undefined,
    settle: () => session.background.settle(quietMs),
    onLost(segment, reason) {
      lost?.add(segment.end);
      coverage.noteLost(segment, reason);
    },
    onUnraced: coverage.noteUnraced,
  });
}

/** A recording has other ids and tokens on a second cluster, so a fresh start is a restart of the instances. */
function raceState({ search, coverage, session }: Run, selection: RecordedSelection): Promise<void> {
  return search.confirmAfter(coverage.race(session, selection), async () => {
    await session.restart();
    await search.findings.confirm(session, selection.state);
  });
}
