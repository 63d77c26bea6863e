/**
 * Runs each request alone, to learn its noise and whether it can be tested at all. An undo takes back only the data.
 * A cache that outlives it can turn every later trial into a refusal, and the pair would pass untested. So the very
 * first run is kept, and later ones must repeat it.
 *
 * A quick survey is enough for most applications. If anything in it looks wrong, a patient one follows, which waits for
 * background work. A request that still does not repeat gets instances that have just started for each of its trials.
 */
import type { Habits } from './habits.ts';
import { GAP_MS } from './jobs/background.ts';
import { listSleepers } from './jobs/idle.ts';
import type { Knowledge } from './judge/comparison.ts';
import type { Noise } from './judge/noise.ts';
import type { Points } from './points.ts';
import type { Plan } from './sending.ts';
import type { Care, Stage, Trial } from './stage.ts';

/** The second pass and the pause after it are together at least `GAP_MS` long. */
const PAUSE_MIN_MS = 300;

export interface Survey {
  /** A run of each request that repeats. */
  readonly alone: Map<string, Trial>;
  /** For each other request: why it cannot be tested. */
  readonly obstacles: Map<string, string>;
}

export interface SurveyContext extends Knowledge {
  readonly stage: Stage;
  readonly habits: Habits;
  readonly points: Points;
  readonly say: (line: string, kind: 'routine') => void;
}

interface Repetition {
  readonly stage: Stage;
  readonly noise: Noise;
  /** Whether each run has instances that have just started. A number that differs even then is random. */
  readonly isCacheRuledOut?: boolean | undefined;
  /** Gets the run that has repeated the first, if one does. */
  readonly onRepeated?: (run: Trial) => void;
}

export async function surveyRequests(
  names: readonly string[],
  context: SurveyContext,
  firstRuns?: readonly Trial[],
): Promise<Survey> {
  const { stage, habits, noise, points, say } = context;
  const wasPatient = habits.hasBackground;
  const unwatched = names.filter((name) => !habits.watched.has(name));
  for (const name of names) habits.watched.add(name);
  const first = await (firstRuns === undefined
    ? runPasses(names, wasPatient ? unwatched : [], unwatched.length > 0, stage)
    : repeatRuns(names, firstRuns, context));
  const { wasSilent } = first;
  let { runs } = first;
  const repeating = new Set<Trial[]>();
  const differences = first.runs.flatMap((own) => {
    const difference = noise.compare(own);
    if (difference === undefined) repeating.add(own);
    return difference === undefined ? [] : `${own[0].requests[0]} does not repeat: ${difference}`;
  });
  const mayWorkLate = !wasSilent || (await hasStrayWrites(runs, stage, points));
  const hasWaited = wasPatient && unwatched.length === names.length && firstRuns === undefined;
  const hasNewPolls = await lookForPolls(runs.flat(), first.sleepers, context);
  if (hasNewPolls || (!hasWaited && (mayWorkLate || differences.length > 0))) {
    say(
      `${differences.at(0) ?? 'the application may work in the background'}; trying again slowly`,
      'routine',
    );
    habits.hasBackground ||= !wasSilent;
    // Only then, because a restart ends the sessions that an application keeps in memory.
    if (differences.length > 0) await stage.restart();
    ({ runs } = await runPasses(names, names, true, stage));
  }
  const survey: Survey = { alone: new Map(), obstacles: new Map() };
  for (const [at, name] of names.entries()) {
    const found = await stabilize(name, runs[at], repeating.has(runs[at]), context);
    const loss = typeof found === 'string' ? undefined : findLoss(first.runs[at][0], found, context);
    if (typeof found === 'string') survey.obstacles.set(name, found);
    else if (loss === undefined) {
      survey.alone.set(name, found);
      learnRedirect(found, runs[at], context);
    } else
      survey.obstacles.set(
        name,
        stage.explainUnrepeated(`${name} wrote to \`${loss}\` only the very first time`),
      );
  }
  return survey;
}

/**
 * A worker inside an instance may have slept through the first watch. It shows by a query that comes unasked, or by an
 * invariant that waits for it. Returns whether there are new polls.
 */
async function lookForPolls(
  runs: readonly Trial[],
  sleepers: readonly string[],
  { stage, habits }: SurveyContext,
): Promise<boolean> {
  const isAwaited = runs.some(({ violations }) => violations.some(({ isEventual }) => isEventual));
  if (habits.hasWatchedAgain || (!isAwaited && sleepers.length === 0)) return false;
  habits.hasWatchedAgain = true;
  const { length } = stage.jobs.routine.polls;
  await stage.background.watchIdle(isAwaited ? stage.system.entries : sleepers);
  await stage.undo();
  return stage.jobs.routine.polls.length > length;
}

function learnRedirect(found: Trial, runs: readonly Trial[], { habits, bookkeeping }: SurveyContext): void {
  const successes = [found, ...runs].filter(({ outcomes }) => outcomes[0].type === 'ok');
  const routes = new Set(successes.map(({ redirects }) => redirects[0]?.route ?? ''));
  if (routes.size === 1 && bookkeeping.hasEffect(found))
    habits.redirects.set(found.requests[0], [...routes][0]);
}

/**
 * The second pass gets other ids. It goes to another instance, and backwards, so that late work lands in other trials.
 *
 * @param slow the requests after which the first pass waits for late work
 * @param pauses whether to watch for late work after the second pass
 */
async function runPasses(
  names: readonly string[],
  slow: readonly string[],
  pauses: boolean,
  stage: Stage,
): Promise<{ runs: Trial[][]; wasSilent: boolean; sleepers: string[] }> {
  const runs = names.map((): Trial[] => []);
  const positions = [...names.keys()];
  for (const at of positions)
    runs[at].push(await stage.run([names[at]], { order: [0] }, { isPatient: slow.includes(names[at]) }));
  const firstEndedMs = performance.now();
  for (const at of positions.toReversed())
    runs[at].push(await stage.run([names[at]], { order: [0], instance: 1, skips: runs[at][0].ids }));
  const pauseMs = Math.max(PAUSE_MIN_MS, GAP_MS - (performance.now() - firstEndedMs));
  const wasSilent = !pauses || (await stage.background.staysSilent(pauseMs));
  const sleepers = listSleepers(stage.traffic.statements);
  if (!wasSilent) await stage.undo();
  for (const at of positions) runs[at].push(await stage.run([names[at]], { order: [0] }));
  return { runs, wasSilent, sleepers };
}

/** For requests whose late work is known. A third run is only needed to explain a difference. */
async function repeatRuns(
  names: readonly string[],
  firstRuns: readonly Trial[],
  { stage, noise }: SurveyContext,
): ReturnType<typeof runPasses> {
  const runs = names.map((name) => firstRuns.filter(({ requests }) => requests[0] === name));
  for (const own of runs) {
    const [{ requests, ids }] = own;
    own.push(await stage.run(requests, { order: [0], skips: ids }));
    if (noise.compare(own) !== undefined) own.push(await stage.run(requests, { order: [0] }));
  }
  return { runs, wasSilent: true, sleepers: [] };
}

/** Returns a run that repeats, or else why the request cannot be tested. */
async function stabilize(
  name: string,
  runs: readonly Trial[],
  isKnownToRepeat: boolean,
  context: SurveyContext,
): Promise<Trial | string> {
  const { stage, habits, noise, points } = context;
  const [first] = runs;
  if (runs.every(({ hasTimedOut }) => hasTimedOut))
    return `${name} does not respond in time. Raise --operation-timeout`;
  if (runs.every(({ isSettled }) => !isSettled))
    return `${name} leaves a transaction open, or work that does not end. Make it end for the test`;
  if (noise.hasEffect(first) && !points.hasWrite(first))
    return (
      `${name} changes data, but none of its writes could be read at the proxy. ` +
      'Make the application use the addresses that it is given, without TLS'
    );
  if (isKnownToRepeat || noise.compare(runs) === undefined) return first;
  const care = { restarts: true, isPatient: habits.hasBackground };
  const restarted = await stage.run([name], { order: [0] }, care);
  const difference = await repeat(restarted, { order: [0] }, care, { stage, noise, isCacheRuledOut: true });
  if (difference !== undefined) return stage.explainUnrepeated(`${name} does not repeat`, difference);
  if (runs.some((run) => noise.compare([restarted, run]) !== undefined)) habits.restarts.add(name);
  return restarted;
}

/**
 * A table that the very first run has written, and a later one has not. No restart empties a file, or the memory of a
 * mock. If there is late work, the first run may have got that of other requests, so any later write will do.
 */
function findLoss(first: Trial, later: Trial, { noise, habits }: SurveyContext): string | undefined {
  const listTables = (run: Trial): string[] =>
    [...Map.groupBy(run.changes, ({ table }) => table)].flatMap(([table, changes]) =>
      noise.hasEffect({ ...run, changes }) ? table : [],
    );
  const kept = listTables(later);
  if (later.outcomes[0].type !== 'ok' || (habits.lags.size > 0 && kept.length > 0)) return undefined;
  return listTables(first).find((table) => !kept.includes(table));
}

/**
 * Makes a serial run again, and learns its noise. Returns how the runs differ beyond that. A third run, with the ids of
 * the first, is only needed to explain a difference.
 */
export async function repeat(
  first: Trial,
  plan: Plan,
  care: Care,
  { stage, noise, isCacheRuledOut = false, onRepeated }: Repetition,
): Promise<string | undefined> {
  const second = await stage.run(first.requests, { ...plan, skips: first.ids }, care);
  const difference = noise.compare([first, second]);
  if (difference === undefined) onRepeated?.(second);
  if (difference === undefined || (first.ids.length === 0 && !isCacheRuledOut)) return difference;
  const third = await stage.run(first.requests, plan, care);
  onRepeated?.(third);
  const left = noise.compare([first, second, third], isCacheRuledOut);
  // A request may name the id that the one before it gets.
  return left === undefined || first.ids.length === 0 ? left : noise.compare([first, third]) && left;
}

/**
 * The late work of one request shows among the statements of another, even if it finds no row to change. So does a
 * cleanup that comes once a minute, but only late work shows again in a further pass.
 */
async function hasStrayWrites(runs: readonly Trial[][], stage: Stage, points: Points): Promise<boolean> {
  const listWrites = (run: Trial): string[] =>
    points.listBreaks(run).flatMap(({ template, isLate }) => (isLate ? [] : template));
  const hasStray = (run: Trial, others: readonly Trial[]): boolean =>
    others.some((other) => listWrites(run).some((template) => !listWrites(other).includes(template)));
  if (!runs.some((own) => own.some((run) => hasStray(run, own)))) return false;
  for (const own of runs) if (hasStray(await stage.run(own[0].requests, { order: [0] }), own)) return true;
  return !(await stage.background.staysSilent(PAUSE_MIN_MS));
}
