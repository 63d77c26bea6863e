/**
 * `splitbrain replay --debug`: runs a scenario three times. The rehearsal lists its turns, a second run finds the first
 * line of the chosen turn, and the third runs under the user's debugger. So a point that is never reached is refused
 * before anyone attaches, and the last run needs no limits that a pause could exceed.
 *
 * All runs stay in memory. So `store/latest` is the same at the next attempt, and Ctrl-C leaves nothing behind.
 */
import inspector from 'node:inspector';
import { verdictWords } from '../../../reports/words.ts';
import { EXIT, UsageError } from '../../base/errors.ts';
import { fromHere } from '../../base/shell.ts';
import { isOfPackage } from '../../base/stack.ts';
import { printable } from '../../base/words.ts';
import { CHECKER_LIMIT_MS } from '../../explore/evaluate/evaluate.ts';
import { findDecidingCheck } from '../../store/results.ts';
import { RUN_AWAY } from '../../explore/evaluate/death.ts';
import { judge, type Judgement, type SimulatedRun } from '../../explore/evaluate/simulate.ts';
import { withSimulatedStatements } from '../../explore/evaluate/witness.ts';
import { compareHistories } from '../../repro/run/compare-histories.ts';
import type { StoredRun } from '../../repro/run/stored-run.ts';
import { assertTargetMatches } from '../../repro/run/replay.ts';
import type { Testbed } from '../../run/testbed.ts';
import { INVARIANTS } from '../../history/external/background.ts';
import { formatLine } from '../../history/formats/jsonl.ts';
import { withoutEventLimit } from '../../simulator/guard/run-away.ts';
import { toExitCode } from '../common/exit-code.ts';
import { printLabelled } from '../common/print.ts';
import { formatComparison, formatDebugged, formatFailure } from '../../repro/tasks/messages.ts';
import { parsePort, runAttached } from '../../tasks/debug/attach.ts';
import { findFirstLine, type Stop } from '../../tasks/debug/first-line.ts';
import { findOwnLine } from '../../tasks/debug/own-line.ts';
import {
  chooseTurns,
  unreachedPointError,
  parsePoint,
  formatBreakTime,
  chooseDefaultTurns,
  preferCulprits,
  type Choice,
  type Point,
} from '../../tasks/debug/points.ts';
import { rehearse, type Rehearsal } from '../../tasks/debug/rehearsal.ts';

export interface DebugOptions {
  readonly breakAt?: string;
  readonly debugPort?: string;
}

function say(line: string): void {
  process.stderr.write(`· ${printable(line)}\n`);
}

/** Returns the exit code. */
export async function debug(
  requestedRun: StoredRun,
  testbed: Testbed,
  options: DebugOptions,
): Promise<number> {
  const port = parsePort(options.debugPort);
  const point = options.breakAt === undefined ? undefined : parsePoint(options.breakAt);
  if (inspector.url() !== undefined) {
    say('closing the inspector that is open already, because the first runs must not be paused');
    inspector.close();
  }
  if (requestedRun.failure?.kind === RUN_AWAY) {
    if (point === undefined) return debugEndless(requestedRun, testbed, port);
    throw new UsageError(
      '--break-at needs a run that ends, and a node in this run is stuck in an endless loop; use --debug',
    );
  }
  const stored = point === undefined ? preferShrunkRun(requestedRun, testbed) : requestedRun;
  say('replaying the run without a debugger first, to find where to stop');
  const rehearsal = await rehearse(stored.scenario, testbed);
  const { run, timeouts } = rehearsal;
  const requestedPlan = { ...run.plan, ...stored.requested };
  const judged = await judge({ ...run, plan: requestedPlan }, testbed, CHECKER_LIMIT_MS);
  compareWithRecorded(stored, run, point);
  const choices =
    point === undefined ? listChoices(stored, rehearsal, judged) : [chooseTurns(point, rehearsal)];
  const stop = await findStop(choices, rehearsal, testbed);
  const debugged = await runAttached(stored.scenario, testbed, { port, stop, timeouts });
  const history = run.history.map(formatLine).join('');
  const comparison = compareHistories({ history, complete: true }, debugged.run.history);
  printLabelled('Debugged', formatDebugged(comparison, debugged.isReached));
  // The verdict comes from the rehearsal, so it does not apply if the debugged run was different.
  if (!comparison.same) return EXIT.unknown;
  printVerdict(stored, run, judged);
  return toExitCode([judged.valid], judged.problems.length > 0);
}

/** A run that never ends cannot be rehearsed. */
async function debugEndless({ scenario }: StoredRun, testbed: Testbed, port: number): Promise<number> {
  say(
    'a node is stuck in an endless loop: attach, press "Pause" to see its loop, and end the command with Ctrl-C',
  );
  await runAttached(scenario, testbed, { port, timeouts: [] });
  printLabelled('Debugged', [
    'the run finished this time instead of hanging; replay it without --debug for a verdict',
  ]);
  return EXIT.unknown;
}

/** Returns the shrunk run instead, if the directory has one whose deciding event is known. */
function preferShrunkRun(requestedRun: StoredRun, testbed: Testbed): StoredRun {
  const shrunk = requestedRun.smaller;
  if (shrunk?.certain === undefined) return requestedRun;
  assertTargetMatches(shrunk, testbed);
  say(`debugging the shrunk run of ${fromHere(shrunk.path)}; --break-at debugs the whole original run`);
  return shrunk;
}

/** Warns if the run is not the recorded one. Throws a UsageError if an index would mean another operation then. */
function compareWithRecorded(stored: StoredRun, run: SimulatedRun, point: Point | undefined): void {
  const isReproFile = stored.path === stored.file;
  if (isReproFile) return;
  const comparison = compareHistories(
    { ...stored, complete: stored.complete || stored.history === undefined },
    run.history,
  );
  if (comparison.same) return;
  const differs = `the simulated history differs from the recorded one from entry ${comparison.entry} on`;
  if (point !== undefined && 'index' in point && point.index >= comparison.entry)
    throw unreachedPointError(
      `${differs}; give --break-at a time, or replay it without a debugger and debug the new run`,
    );
  say(differs);
}

function listChoices(stored: StoredRun, rehearsal: Rehearsal, judged: Judgement): Choice[] {
  const kind = findDecidingCheck(judged, false)?.kind;
  const first = judged.checks.find(({ checker }) => checker === kind)?.problems.at(0);
  const problem = first && withSimulatedStatements(first, rehearsal.statements, rehearsal.run);
  const certain = stored.failure?.kind === kind ? stored.certain : undefined;
  if (kind !== undefined && certain === undefined)
    say('the event that triggers this failure is not known yet; `splitbrain shrink` looks for one');
  const choices = chooseDefaultTurns(rehearsal, certain, problem);
  return kind === INVARIANTS && problem !== undefined ? preferCulprits(choices, problem, rehearsal) : choices;
}

async function findStop(choices: readonly Choice[], rehearsal: Rehearsal, testbed: Testbed): Promise<Stop> {
  for (const choice of choices) {
    const stop = await withoutEventLimit(() =>
      rehearsal.style.runsInsideFramework
        ? findOwnLine(choice, rehearsal, testbed)
        : findFirstLine(choice.turns, rehearsal, testbed),
    );
    if (stop === undefined) continue;
    const { turn, place } = stop;
    say(`the debugger will stop ${choice.why}`);
    say(
      `at ${formatBreakTime(turn.time)}, ${turn.node} ${turn.description}: ${fromHere(place.file)}:${place.line}`,
    );
    if (isOfPackage(place))
      say('Chrome ignores node_modules: turn that rule off under Settings, "Ignore list", and debug again');
    return stop;
  }
  const what = rehearsal.style.words.noCode;
  throw unreachedPointError(`${what} after that point; choose an earlier time or operation`);
}

function printVerdict(stored: StoredRun, run: SimulatedRun, judged: Judgement): void {
  const found = findDecidingCheck(judged, false, stored.failure?.kind);
  if (stored.history !== undefined)
    printLabelled('Replay', formatComparison(compareHistories(stored, run.history), stored));
  if (stored.failure !== undefined) printLabelled('Failure', formatFailure(stored.failure, found));
  const summary = (found ?? findDecidingCheck(judged, 'unknown'))?.summary ?? [];
  printLabelled(
    'Verdict',
    [verdictWords(judged.valid).word, summary, judged.problems, judged.unknownReasons].flat().map(printable),
  );
}
