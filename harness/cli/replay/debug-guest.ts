/**
 * `splitbrain replay --debug` for a run in a guest: repeats the run up to a point, compares its history with that of a
 * *reference* run, and opens a shell in a node. The reference is the stored run if that is usable, or else a first
 * replay.
 */
import { closeSync, openSync, writeFileSync } from 'node:fs';
import { EXIT, UsageError, messageOf } from '../../base/errors.ts';
import { fromHere, quoted } from '../../base/shell.ts';
import { formatList, plural } from '../../base/words.ts';
import { CHECKER_LIMIT_MS } from '../../explore/evaluate/evaluate.ts';
import { judge, simulate } from '../../explore/evaluate/simulate.ts';
import { packCapture } from '../../external/vm/inspect/pcap.ts';
import { StoppedGuest } from '../../external/vm/inspect/stopped-guest.ts';
import { formatLine } from '../../history/formats/jsonl.ts';
import type { History } from '../../history/operation.ts';
import { type HistoryComparison, compareHistories } from '../../repro/run/compare-histories.ts';
import { listChanges } from '../../repro/run/exactness.ts';
import type { StoredRun } from '../../repro/run/stored-run.ts';
import { loadRun } from '../../store/load.ts';
import { withProgress } from '../../tasks/common/cluster-steps.ts';
import * as messages from '../../tasks/debug/guest-messages.ts';
import { type Reference, choosePoint, chooseViolation } from '../../tasks/debug/guest-points.ts';
import { runToStop } from '../../tasks/debug/guest-stop.ts';
import { parsePoint } from '../../tasks/debug/points.ts';
import { describeChanges } from '../../repro/tasks/outdated.ts';
import type { Replay } from '../../repro/tasks/replay.ts';
import { toExitCode } from '../common/exit-code.ts';
import { printLabelled, printNote } from '../common/print.ts';

export interface GuestDebugOptions {
  readonly breakAt?: string;
  readonly node?: string;
  readonly pcap?: string;
}

/** Returns the exit code: that of the reference's verdict, if the replay has repeated it. */
export async function debugGuest(request: Replay, options: GuestDebugOptions): Promise<number> {
  const { stored, runtime, watch } = request;
  const point = options.breakAt === undefined ? undefined : parsePoint(options.breakAt);
  assertNode('--node', options.node, stored);
  assertNode('--break-at', point?.node, stored);
  if (options.pcap !== undefined) assertWritable(options.pcap);
  const changes = (await listChanges(stored.setup, runtime)) ?? [];
  if (changes.length > 0) printNote(`no longer exact: ${describeChanges(changes)} since the run was stored`);
  const isExact = changes.length === 0 && !stored.isOutdated;
  const hasHistoryOnRuntime = stored.history !== undefined && stored.runtime === runtime.name;
  // After a change of the setup, the violation is elsewhere, and only a replay can find it. A given point stays valid.
  const usesStored = hasHistoryOnRuntime && (isExact || point !== undefined);
  const reference = usesStored ? await loadRun(stored.path) : await rehearse(request);
  if (watch.signal.aborted) return EXIT.unknown;
  if (point === undefined && stored.failure !== undefined && reference.results.valid !== false)
    throw new UsageError(
      '--debug: the stored failure has not come back; name a point with --break-at, or look for a run that fails ' +
        `with "splitbrain replay ${quoted(fromHere(stored.path))}", and debug that`,
    );
  const choice = point === undefined ? chooseViolation(reference) : choosePoint(point, reference);
  const phase = 'replaying the run up to the stop';
  const stop = await withProgress(phase, watch, () => runToStop(request, choice.point));
  if (stop === undefined) return EXIT.unknown;
  try {
    const recorded = usesStored
      ? stored
      : { history: reference.history.map(formatLine).join(''), complete: true };
    const comparison = compareUpToStop(recorded, stop.history);
    const timeNs = stop.parts.guest.nowNs - stop.startedNs;
    const guest = new StoppedGuest(stop.parts, stop.startedNs);
    const node = options.node ?? choice.point?.node ?? guest.nodes[0].id;
    report('Stopped', messages.describeStop(stop, choice, timeNs));
    report('History', messages.describeHistory(comparison, usesStored ? 'the stored run' : 'a first replay'));
    report('Faults', messages.describeActiveFaults(stop.history));
    report('Nodes', messages.describeNodes(guest.nodes));
    if (options.pcap !== undefined) writeCapture(options.pcap, guest);
    report('Shell', messages.describeShell(node));
    await guest.openShell(node, process, watch.signal);
    return comparison.same ? toExitCode([reference.results.valid], false, watch.signal) : EXIT.unknown;
  } finally {
    process.stdin.destroy();
    await stop.parts.guest.close();
  }
}

/** Prints to standard error, so that standard output has only what the shell prints. */
function report(label: string, lines: readonly string[]): void {
  printLabelled(label, lines, process.stderr);
}

function assertNode(flag: string, node: string | undefined, { scenario: { nodes } }: StoredRun): void {
  if (node !== undefined && !nodes.includes(node))
    throw new UsageError(`${flag}: the run has no node "${node}", only ${formatList(nodes)}`);
}

/** Checked before the replay, which may take minutes. */
function assertWritable(path: string): void {
  try {
    closeSync(openSync(path, 'a', 0o600));
  } catch (error) {
    throw new UsageError(`--pcap: ${messageOf(error)}; name a file in a directory that you may write to`);
  }
}

function writeCapture(path: string, { packets }: StoppedGuest): void {
  writeFileSync(path, packCapture(packets));
  report('Packets', [`${plural(packets.length, 'packet')} in ${path}, with any secrets that they carry`]);
}

async function rehearse({ stored, testbed, watch }: Replay): Promise<Reference> {
  const phase = 'replaying the whole run first, to find where to stop';
  return withProgress(phase, watch, async () => {
    const run = await simulate(stored.scenario, testbed, { signal: watch.signal });
    const requestedPlan = { ...run.plan, ...stored.requested };
    const judged = await judge({ ...run, plan: requestedPlan }, testbed, CHECKER_LIMIT_MS);
    return { ...run, results: { ...judged, startedMs: run.startedMs } };
  });
}

function compareUpToStop(
  recorded: Pick<StoredRun, 'history' | 'complete'>,
  history: History,
): HistoryComparison {
  const comparison = compareHistories(recorded, history);
  const endsAtStop = !comparison.same && comparison.entry === history.length;
  return endsAtStop ? { same: true, entries: history.length } : comparison;
}
