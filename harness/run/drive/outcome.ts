/** Collects the outcome of a run from its parts, after the last phase or at the moment when the run is cut short. */
import { defined } from '../../base/json.ts';
import { capitalized } from '../../base/words.ts';
import { hasLeadsFunction } from '../kind.ts';
import type { LiveRun } from './live-run.ts';
import type { DriveOutcome } from './request.ts';

export function concludeRun(run: LiveRun, clientWarnings: readonly string[] = []): DriveOutcome {
  if (run.request.signal.aborted) run.addProblem('Interrupted', 'The run was stopped before its time limit.');
  for (const failure of run.nemesis.failures) run.addProblem('A fault operation failed', failure);
  run.nemesis.maskLacking();
  return describeOutcome(run, clientWarnings);
}

function describeOutcome(run: LiveRun, clientWarnings: readonly string[]): DriveOutcome {
  const { lacks } = run.cluster;
  const hasLeader = hasLeadsFunction(run.request.target) || run.leaders.hasSeenLeader;
  // `exchanges` has recorded the requests and responses of an external system's clients.
  const findings = run.clients.exchanges?.conclude(() => run.recorder.operations, hasLeader);
  const { misreports = [], notes: passNotes = [] } = findings ?? {};
  const caveats = [...clientWarnings, ...(findings?.caveats ?? []), ...(run.cluster.caveats ?? [])];
  return {
    ...(misreports.length > 0 && { misreports }),
    ...(passNotes.length > 0 && { passNotes }),
    ...(caveats.length > 0 && { caveats }),
    startedMs: run.startedMs,
    faults: [...run.nemesis.records],
    leaders: run.listLeaders(),
    actualSchedule: run.nemesis.injectedSchedule,
    problems: [...run.problems],
    notes: listClusterNotes(run),
    keyPrefix: run.cluster.system?.keyPrefix ?? '',
    ...defined({
      lacks,
      repeats: run.repeats,
      watched: run.watchedInvariants,
      stopped: run.earlyStopper.violation,
    }),
  };
}

/** The cluster's own notes for the user, and each reason why some fault could not be injected into this system. */
function listClusterNotes({ cluster }: LiveRun): string[] {
  const { lacks, notes = [] } = cluster;
  const reasons = new Set(Object.values(lacks ?? {}));
  return [...notes, ...[...reasons].map((why) => `${capitalized(why)}.`)];
}
