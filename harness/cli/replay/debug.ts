/**
 * `splitbrain replay --debug`: runs a scenario three times. The rehearsal lists its turns, a second run finds the first
 * line of the chosen turn, and the third runs under the user's debugger. So a point that is never reached is refused
 * before anyone attaches, and the last run needs no limits that a pause could exceed.
 *
 * All runs stay in memory. So `store/latest` is the same at the next attempt, and Ctrl-C leaves nothing behind.
 */
import inspector from 'node:inspector';
import { join } from 'node:path';
import { verdictWords } from '../../../reports/words.ts';
import { EXIT, UsageError } from '../../base/errors.ts';
import { fromHere } from '../../base/shell.ts';
import { isOfPackage } from '../../base/stack.ts';
import { printable } from '../../base/words.ts';
import { CHECK_MS, decisive } from '../../explore/evaluate/evaluate.ts';
import { RUN_AWAY } from '../../explore/evaluate/pool.ts';
import { judge, type Judgement, type SimulatedRun } from '../../explore/evaluate/simulate.ts';
import { compareHistories, readEarlier, requireFitting, type Earlier } from '../../explore/replay.ts';
import type { Testbed } from '../../explore/testbed.ts';
import { formatLine } from '../../history/formats/jsonl.ts';
import { withoutEventLimit } from '../../runtimes/sim/guard/run-away.ts';
import { RUN_FILES } from '../../store/directory.ts';
import { exitCodeOf } from '../common/exit-code.ts';
import { printLabelled } from '../common/print.ts';
import { comparisonWords, debuggedWords, failureWords } from '../../tasks/replay/messages.ts';
import { parsePort, runAttached } from '../../tasks/debug/attach.ts';
import { firstLine, type Stop } from '../../tasks/debug/first-line.ts';
import {
  choiceAt,
  neverReached,
  parsePoint,
  timeWords,
  usualChoices,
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
export async function debug(named: Earlier, testbed: Testbed, options: DebugOptions): Promise<number> {
  const port = parsePort(options.debugPort);
  const point = options.breakAt === undefined ? undefined : parsePoint(options.breakAt);
  if (inspector.url() !== undefined) {
    say('closing the inspector that is open already, because the first runs must not be paused');
    inspector.close();
  }
  if (named.failure?.kind === RUN_AWAY) {
    if (point === undefined) return debugEndless(named, testbed, port);
    throw new UsageError(
      '--break-at needs a run that ends, and a node of this one never gives way; use --debug',
    );
  }
  const earlier = point === undefined ? await smallOf(named, testbed) : named;
  say('running it without a debugger, to find the place');
  const rehearsal = await rehearse(earlier.scenario, testbed);
  const { run, timeouts } = rehearsal;
  const judged = await judge({ ...run, plan: { ...run.plan, ...earlier.requested } }, testbed, CHECK_MS);
  compareEarly(earlier, run, point);
  const choices = point === undefined ? choicesOf(earlier, rehearsal, judged) : [choiceAt(point, rehearsal)];
  const stop = await stopOf(choices, rehearsal, testbed);
  const debugged = await runAttached(earlier.scenario, testbed, { port, stop, timeouts });
  const history = run.history.map(formatLine).join('');
  const comparison = compareHistories({ history, complete: true }, debugged.run.history);
  printLabelled('Debugged', debuggedWords(comparison, debugged.isReached));
  // The verdict is the rehearsal's, and tells nothing about another run.
  if (!comparison.same) return EXIT.unknown;
  sayVerdict(earlier, run, judged);
  return exitCodeOf([judged.valid], judged.problems.length > 0);
}

/** A run that never ends cannot be rehearsed. */
async function debugEndless({ scenario }: Earlier, testbed: Testbed, port: number): Promise<number> {
  say(
    'a node of this run never gives way: attach, press "Pause" to see its loop, and end the command with Ctrl-C',
  );
  await runAttached(scenario, testbed, { port, timeouts: [] });
  printLabelled('Debugged', ['the run came to its end this time; replay it without --debug for a verdict']);
  return EXIT.unknown;
}

/** The shrunk run in a run's directory, if it has an event for the same failure. Else the named run. */
async function smallOf(named: Earlier, testbed: Testbed): Promise<Earlier> {
  const { path, file, repro, failure } = named;
  if (path === file || repro?.certain === undefined || repro.failure.kind !== failure?.kind) return named;
  const small = await readEarlier(join(path, RUN_FILES.repro));
  requireFitting(small, testbed);
  say(`debugging the small run of ${fromHere(small.path)}; --break-at debugs the whole one`);
  return small;
}

/** Warns if the run is not the recorded one. Throws a UsageError if an index would mean another operation then. */
function compareEarly(earlier: Earlier, run: SimulatedRun, point: Point | undefined): void {
  if (earlier.path === earlier.file) return;
  const comparison = compareHistories(
    { ...earlier, complete: earlier.complete || earlier.history === undefined },
    run.history,
  );
  if (comparison.same) return;
  const differs = `the simulated history differs from the recorded one from entry ${comparison.entry} on`;
  if (point !== undefined && 'index' in point && point.index >= comparison.entry)
    throw neverReached(`${differs}; name a time, or replay it without a debugger and debug the new run`);
  say(differs);
}

function choicesOf({ path, file, repro }: Earlier, rehearsal: Rehearsal, judged: Judgement): Choice[] {
  const kind = decisive(judged, false)?.kind;
  const problem = judged.checks.find(({ checker }) => checker === kind)?.problems.at(0);
  const certain = path === file && repro?.failure.kind === kind ? repro?.certain : undefined;
  if (kind !== undefined && certain === undefined)
    say('no event is on record after which nearly all reruns fail; `splitbrain shrink` looks for one');
  return usualChoices(rehearsal, certain, problem);
}

/** Finds and announces the stop of the first choice that has one. */
async function stopOf(choices: readonly Choice[], rehearsal: Rehearsal, testbed: Testbed): Promise<Stop> {
  for (const { turns, why } of choices) {
    const stop = await withoutEventLimit(() => firstLine(turns, rehearsal, testbed));
    if (stop === undefined) continue;
    const { turn, place } = stop;
    say(`the debugger will stop ${why}`);
    say(`at ${timeWords(turn.time)}, ${turn.node} ${turn.does}: ${fromHere(place.file)}:${place.line}`);
    if (isOfPackage(place))
      say('Chrome ignores node_modules: turn that rule off under Settings, "Ignore list", and debug again');
    return stop;
  }
  throw neverReached('no code of the program runs from then on; name an earlier one');
}

function sayVerdict(earlier: Earlier, run: SimulatedRun, judged: Judgement): void {
  const found = decisive(judged, false);
  if (earlier.history !== undefined)
    printLabelled('Replay', comparisonWords(compareHistories(earlier, run.history), earlier));
  if (earlier.failure !== undefined) printLabelled('Failure', failureWords(earlier.failure, found));
  const summary = (found ?? decisive(judged, 'unknown'))?.summary ?? [];
  printLabelled(
    'Verdict',
    [verdictWords(judged.valid).word, summary, judged.problems, judged.doubts].flat().map(printable),
  );
}
