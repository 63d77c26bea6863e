/**
 * The driver of a search for races, which takes the place of a test's clients and nemesis in the steps that all runs
 * share. The history gets only the search's report, and which services the application has used.
 */
import { fileURLToPath } from 'node:url';
import { startup } from '../../../checkers/standard/startup.ts';
import type { Json } from '../../base/json.ts';
import { moduleBeside } from '../../base/module-url.ts';
import { fromNow } from '../../base/time.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { bundlePreload } from '../../external/origins/tracer.ts';
import { SERVICES } from '../../history/external/background.ts';
import { type RaceSettings, hasCommand, readRaceSettings } from '../../history/external/races.ts';
import type { Recorder } from '../../history/recorder.ts';
import { findBarrierObstacle } from '../../project/barrier/barrier.ts';
import { findServiceUse } from '../../run/application/background.ts';
import { type DriveOutcome, createEmptyOutcome } from '../../run/drive/request.ts';
import type { Driver, StartedRun } from '../../run/test-request.ts';
import { races } from './checker.ts';
import { writeRaceRepro } from './repro.ts';
import { type SearchRunContext, SearchRun } from './search-run.ts';

/** Routine progress lines appear only in a terminal. One is logged this often, so that CI shows progress too. */
const KEPT_PROGRESS_INTERVAL_MS = 60_000;

/** @param begunMs when the search's time budget began, by `performance.now()` */
export function createRaceDriver(begunMs = performance.now()): Driver {
  return {
    planCluster: (plan) => ({
      tracesOrigins: true,
      ...(readRaceSettings(plan).record !== undefined && { prepareFileGuard }),
    }),
    drive: (run, cluster, recorder) => driveRaces(run, cluster, recorder, begunMs),
    // The other checkers need the operations of clients, or would report the errors that the search provokes.
    checkers: [races, startup],
    writeRepro: writeRaceRepro,
  };
}

/**
 * Returns the script that guards files if the barrier is missing. If the script fails in an old Node, it does not
 * report that it has loaded, and no copy is sent.
 */
async function prepareFileGuard(): Promise<string | undefined> {
  if ((await findBarrierObstacle()) === undefined) return undefined;
  const main = fileURLToPath(moduleBeside(import.meta.url, '../../project/files/preload-main'));
  return `try {\n${await bundlePreload(main)}} catch {}\n`;
}

async function driveRaces(
  run: StartedRun,
  cluster: Cluster,
  recorder: Recorder,
  begunMs: number,
): Promise<DriveOutcome> {
  // The search is large, and other commands import this file too, so it is loaded only when it is needed.
  const { searchRaces } = await import('../search.ts');
  const time = fromNow(cluster.time);
  const startedMs = cluster.time.wall();
  run.log.saveFacts({ startedMs });
  // Entries that come from no client belong to the process `nemesis`.
  const addEntry: SearchRunContext['addEntry'] = (name, value) =>
    recorder.record({ process: 'nemesis', type: 'info', f: name, time: time.now(), value: value as Json });
  const say = createProgressLogger(run);
  await new SearchRun({ run, cluster, addEntry, say, begunMs }).perform(searchRaces);
  addEntry(SERVICES, (await findServiceUse(cluster.system?.application)) ?? {});
  return {
    ...createEmptyOutcome(startedMs),
    notes: [...(cluster.notes ?? []), ...(await listBarrierNotes(readRaceSettings(run.plan)))],
  };
}

function createProgressLogger({ log }: StartedRun): SearchRunContext['say'] {
  let lastKeptMs = performance.now();
  return (line, kind) => {
    const isKept = kind === undefined || performance.now() - lastKeptMs > KEPT_PROGRESS_INTERVAL_MS;
    if (isKept) lastKeptMs = performance.now();
    log.phase(line, isKept ? undefined : kind);
  };
}

/**
 * Returns a note for the summary if the user's commands ran without the barrier, which keeps them from the user's own
 * databases. There was a warning at the start too, but that is easy to miss in a CI log.
 */
async function listBarrierNotes(settings: RaceSettings): Promise<string[]> {
  const obstacle = hasCommand(settings) ? await findBarrierObstacle() : undefined;
  if (obstacle === undefined) return [];
  return [
    `The project's commands ran without the barrier, and may have reached your own databases: ${obstacle}.`,
  ];
}
