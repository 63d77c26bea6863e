/**
 * `--record`: races the requests that tests, or a person, send to the instances. The tests run undisturbed, and the
 * races follow. If the tests have changed the schema meanwhile, they run again on a fresh cluster, and are paused
 * before each such change. A test may then time out, but its requests have been sent.
 */
import { join } from 'node:path';
import { fromHere } from '../../base/shell.ts';
import { GAP_MS } from '../jobs/background.ts';
import type { Racer } from '../racer.ts';
import type { Stage } from '../stage.ts';
import { Coverage, type RecordedSelection, withRedo } from './coverage.ts';
import { recordRequests } from './record.ts';
import { Recorder } from './recorder.ts';
import { whilePaused } from './senders.ts';

/** The silence after which the work of a request is over, without and with background work. */
const QUIET_MS = { plain: 5, background: 250 };

interface Run {
  readonly racer: Racer;
  readonly coverage: Coverage;
  readonly stage: Stage;
}

export async function searchRecorded(racer: Racer, command: string | true): Promise<void> {
  const { cluster, withFreshCluster } = racer.search;
  const coverage = new Coverage(racer);
  await racer.withStage(cluster, async (stage) => {
    try {
      const lost = await recordAndRace({ racer, coverage, stage }, command);
      const ends = new Set(coverage.reopen().flatMap(({ end }) => (lost.has(end) ? end : [])));
      if (ends.size > 0 && command !== true)
        await withFreshCluster((other) =>
          racer.withStage(other, (fresh) => raceInPauses({ racer, coverage, stage: fresh }, command, ends)),
        );
    } finally {
      coverage.report();
    }
    await racer.noteLimits(stage);
  });
}

/** Returns the ends of the segments that no undo has reached. */
async function recordAndRace(run: Run, command: string | true): Promise<Set<string>> {
  const { racer, coverage, stage } = run;
  const { directory, say, signal, onCredentials } = racer.search;
  await stage.background.watchIdle();
  const begunMs = performance.now();
  const lost = new Set<string>();
  const recorder = createRecorder(run, lost);
  const { doubts, notes } = await recordRequests({
    command,
    file: fromHere(join(directory, 'record.log')),
    system: stage.system,
    recorder,
    say,
    signal: command === true ? signal : racer.limitTime(),
  });
  onCredentials([...recorder.secrets]);
  if (command === true) racer.deadlineMs += performance.now() - begunMs;
  for (const doubt of doubts) racer.tally.doubt([], doubt);
  for (const note of notes) racer.tally.note(note);
  await stage.background.settle(GAP_MS);
  const selections = coverage.plan(await recorder.cut());
  coverage.assertOnlyIsKnown();
  say('running each request alone', 'routine');
  for (const selection of selections) await raceScene(run, selection);
  return lost;
}

async function raceInPauses(run: Run, command: string, ends: Set<string>): Promise<void> {
  const { racer, coverage, stage } = run;
  const { directory, say, onCredentials } = racer.search;
  say('running the tests again, to race their requests before they change the schema');
  await stage.background.awaitCalm();
  const recorder = createRecorder(run);
  const done = new AbortController();
  await recordRequests({
    command,
    file: fromHere(join(directory, 'record-2.log')),
    system: stage.system,
    recorder,
    say: (line) => say(line, 'routine'),
    signal: AbortSignal.any([racer.limitTime(), done.signal]),
    async afterRequest(group) {
      if (!ends.delete(recorder.end)) return;
      onCredentials([...recorder.secrets]);
      await whilePaused(group, async () => {
        await stage.background.settle(GAP_MS);
        await withRedo(stage, coverage.plan(await recorder.cut()), (one) => raceScene(run, one));
      });
      if (ends.size === 0) done.abort();
    },
  });
  if (ends.size > 0) racer.checkTime();
}

function createRecorder({ racer, coverage, stage }: Run, lost?: Set<string>): Recorder {
  const quietMs = QUIET_MS[racer.habits.hasBackground ? 'background' : 'plain'];
  return new Recorder({
    log: stage.log,
    noise: racer.noise,
    settle: () => stage.background.settle(quietMs),
    onLost(segment, reason) {
      lost?.add(segment.end);
      coverage.noteLost(segment, reason);
    },
    onUnraced: coverage.noteUnraced,
  });
}

/** A recording has other ids and tokens on a second cluster, so a fresh start is a restart of the instances. */
function raceScene({ racer, coverage, stage }: Run, selection: RecordedSelection): Promise<void> {
  return racer.confirmAfter(coverage.race(stage, selection), async () => {
    await stage.restart();
    await racer.findings.confirm(stage, selection.scene);
  });
}
