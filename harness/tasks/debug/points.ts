/** Chooses the turns of a rehearsed run at which a debugger should stop. */
import { enclosingPeriod, buildScene, toTestTime } from '../../../reports/scene.ts';
import { UsageError } from '../../base/errors.ts';
import { NANOS_PER_MS, NANOS_PER_SECOND, parseDuration } from '../../base/time.ts';
import type { Problem } from '../../history/checker.ts';
import type { SavedStatement } from '../../history/external/statement.ts';
import { callsAt, type Call } from '../../history/operation.ts';
import type { Repro } from '../../repro/run/repro.ts';
import type { Rehearsal, Turn } from './rehearsal.ts';

/** The times of log entries are rounded by less than this. */
const LOG_ROUNDING_NS = 1000;
/** How many turns before a problem's time are tried, because the last one may run no code of the program. */
const FALLBACK_TURNS = 5;
const POINT = /^(?:(?<node>.+)@)?(?:(?<index>\d+)|(?<sign>-?)(?<amount>[\d.]+) ?(?<unit>[a-z]+))$/;

/** A time in nanoseconds since the start of the test, or the index of an entry in the history. */
export type Point = { readonly node: string | undefined } & (
  | { readonly time: number }
  | { readonly index: number }
);

/** The debugger stops in the first of these turns that runs code of the program. */
export interface Choice {
  readonly turns: readonly Turn[];
  /** Describes the stop in a message, after the words "the debugger will stop". */
  readonly why: string;
  /** The line to prefer to the turn's first. */
  readonly line?: number | undefined;
  /** Whether the first turn is the deciding event. */
  readonly isDeciding?: boolean;
}

/** Throws a UsageError unless the text is a value of `--break-at`. */
export function parsePoint(text: string): Point {
  const parts: Partial<Record<string, string>> = POINT.exec(text)?.groups ?? {};
  const { node, index, sign, amount = '', unit = '' } = parts;
  if (index !== undefined) return { node, index: Number(index) };
  const ms = parseDuration(amount + unit);
  if (ms !== undefined) return { node, time: Math.round((sign === '-' ? -ms : ms) * NANOS_PER_MS) };
  throw new UsageError(
    '--break-at: expected a time with its unit (1.25s, n3@1.25s) or the index of an operation (17, n3@17), ' +
      `got "${text}"`,
  );
}

/** An exact time, as `--break-at` takes it. */
export function formatBreakTime(nanos: number): string {
  return `${(nanos / NANOS_PER_SECOND).toFixed(9).replace(/\.?0+$/, '')}s`;
}

export function unreachedPointError(why: string): UsageError {
  return new UsageError(`--break-at: the run never reaches this point: ${why}`);
}

export function chooseTurns(point: Point, rehearsal: Rehearsal): Choice {
  const { node } = point;
  const turns = rehearsal.turns.filter((turn) => node === undefined || turn.node === node);
  const last = turns.at(-1);
  if (last === undefined) {
    const nodes = new Set(rehearsal.turns.map((turn) => turn.node));
    const what = rehearsal.style.words.node;
    throw unreachedPointError(`it starts no ${what} "${node ?? ''}", only ${[...nodes].sort().join(', ')}`);
  }
  if ('index' in point) return chooseAtOperation(point.index, node, { ...rehearsal, turns });
  const nodeName = node ?? 'any node';
  if (last.time < point.time)
    throw unreachedPointError(`the last event of ${nodeName} is at ${formatBreakTime(last.time)}`);
  return {
    turns: turns.filter(({ time }) => time >= point.time),
    why: `in the first event of ${nodeName} from ${formatBreakTime(point.time)} on`,
  };
}

function chooseAtOperation(index: number, node: string | undefined, rehearsal: Rehearsal): Choice {
  const { history } = rehearsal.run;
  const entry = history.at(index);
  if (entry === undefined) throw unreachedPointError(`its history ends before index ${history.length}`);
  const call = callsAt([index], history).at(0);
  const remedy = `use its time, --break-at ${formatBreakTime((call?.invoke ?? entry).time)}`;
  if (call === undefined)
    throw unreachedPointError(`entry ${index} (${entry.f}) is a fault, not a client operation; ${remedy}`);
  const turns = findHandlingTurns(call, rehearsal);
  if (turns.length > 0) return { turns, why: `at ${describeCall(call)}` };
  throw unreachedPointError(`no request of ${describeCall(call)} reaches ${node ?? 'a node'}; ${remedy}`);
}

/** Where to stop if the user names no point, the best choice first. */
export function chooseDefaultTurns(
  rehearsal: Rehearsal,
  certain: Repro['certain'],
  problem: Problem | undefined,
): Choice[] {
  const why = 'at the start, because no failure of this run names an operation or a time';
  const atDecidingEvent = certain === undefined ? [] : [chooseAtDecidingEvent(certain, rehearsal)];
  const atProblem = problem === undefined ? [] : chooseAtProblem(problem, rehearsal);
  return [...atDecidingEvent, ...atProblem, { turns: rehearsal.turns, why }].filter(hasTurns);
}

const hasTurns = ({ turns }: Choice): boolean => turns.length > 0;

function chooseAtDecidingEvent(event: NonNullable<Repro['certain']>, { turns, style }: Rehearsal): Choice {
  const laterTurns = turns.filter(({ node, time }) => node === event.node && time >= event.time);
  // A node may handle several events at the same time, and `tied` is the deciding event's position among them. Turns
  // that only resume after I/O do not count as events.
  const tiedTurns = laterTurns.filter(
    ({ time, what }) => time === event.time && what !== 'disk' && what !== 'io',
  );
  const decidingTurn = tiedTurns.at(event.tied ?? 0);
  return {
    turns: decidingTurn ? laterTurns.slice(laterTurns.indexOf(decidingTurn)) : laterTurns,
    why: `${style.words.at} the event after which at least 7 of 8 reruns fail`,
    line: event.line,
    isDeciding: true,
  };
}

/**
 * For a violated invariant, prefers a stop in a request that wrote the offending rows. The deciding event keeps the
 * first place if it lies in such a request too.
 */
export function preferCulprits(choices: Choice[], problem: Problem, rehearsal: Rehearsal): Choice[] {
  const { operations = [], place } = problem;
  const culprits = callsAt(operations, rehearsal.run.history);
  const isOffending = ({ operation, line }: SavedStatement): boolean =>
    line !== undefined && line.line === place?.line && operations.some((index) => index === operation);
  const write = rehearsal.statements.findLast(isOffending);
  const writer = culprits.find(({ invoke }) => invoke.index === write?.operation) ?? culprits.at(-1);
  if (writer === undefined) return choices;
  const atRequest = chooseAtCulprit(writer, problem, rehearsal);
  const atWrite = write === undefined ? [] : [narrowToStatement(atRequest, write, rehearsal)];
  const culpritTurns = new Set(culprits.flatMap((culprit) => findHandlingTurns(culprit, rehearsal)));
  const atDecidingEvent = choices.filter(({ isDeciding, turns }) => isDeciding && culpritTurns.has(turns[0]));
  return [...atDecidingEvent, ...atWrite, atRequest, ...choices].filter(hasTurns);
}

/** A request sends a statement in its last turn before the statement's time. */
function narrowToStatement(
  { turns, why }: Choice,
  { atMs, line }: SavedStatement,
  { run }: Rehearsal,
): Choice {
  const sentNs = (atMs - run.startedMs) * NANOS_PER_MS + LOG_ROUNDING_NS;
  const sendingTurn = turns.findLast(({ time }) => time <= sentNs);
  return { turns: turns.filter(({ time }) => time === sendingTurn?.time), why, line: line?.line };
}

function chooseAtCulprit(culprit: Call, { title }: Problem, rehearsal: Rehearsal): Choice {
  const why = `where the problem appears (${title}), at ${describeCall(culprit)}`;
  return { turns: findHandlingTurns(culprit, rehearsal), why };
}

/** Chooses the operation that the problem blames, and as fallbacks the last turns before the problem's time. */
function chooseAtProblem(problem: Problem, rehearsal: Rehearsal): Choice[] {
  const { plan, history, startedMs } = rehearsal.run;
  const run = { plan, history, results: { startedMs } };
  // The scene is what the report shows of the problem: its operations, nodes, period and figures.
  const { period, nodes, figures, calls, ...scene } = buildScene(problem, run);
  // An application's invariants are checked only at intervals, so the problem's time is imprecise. Its last operation
  // is a better place to stop.
  const culprit = scene.culprit ?? (rehearsal.style.runsInsideFramework ? calls.at(-1) : undefined);
  const atCulprit = culprit === undefined ? [] : [chooseAtCulprit(culprit, problem, rehearsal)];
  // If the main figure marks several intervals as wrong, they contradict each other once the last of them has begun.
  const figure = figures.at(0);
  const marks = figure?.shape === 'lanes' ? figure.lanes.flatMap((lane) => lane.marks) : [];
  const wrongStarts = marks.filter(({ look }) => look === 'wrong').map(({ from }) => toTestTime(from, run));
  const [, problemNs] = enclosingPeriod(wrongStarts) ?? period ?? [];
  if (problemNs === undefined) return atCulprit;
  const atTime = rehearsal.turns
    .filter(
      ({ node, time }) => time <= problemNs + LOG_ROUNDING_NS && (nodes.length === 0 || nodes.includes(node)),
    )
    .slice(-FALLBACK_TURNS)
    .reverse()
    .map((turn) => ({
      turns: [turn],
      why: `where the problem appears (${problem.title}), located by its time`,
    }));
  return [...atCulprit, ...atTime];
}

/**
 * The turns that handle an operation's requests. Prefers those at the node that responded, and then those that were not
 * refused, because a refusal usually only redirects the client to the leader.
 */
function findHandlingTurns({ invoke, completion }: Call, { run, turns }: Rehearsal): Turn[] {
  const operationNumber = run.history.filter(
    ({ process, type, index }) => process === invoke.process && type === 'invoke' && index <= invoke.index,
  ).length;
  // A node program's request has its operation's number, and an external system's has its operation's start time.
  const handling = turns.filter(
    ({ request }) =>
      request?.process === invoke.process &&
      (request.operationNumber === operationNumber || request.invokedNs === run.startedNs + invoke.time),
  );
  const accepted = handling.filter(({ request }) => request?.reply !== 'refused');
  const atRespondingNode = accepted.filter(({ node }) => node === completion?.node);
  if (atRespondingNode.length > 0) return atRespondingNode;
  return accepted.length > 0 ? accepted : handling;
}

function describeCall({ invoke }: Call): string {
  return `operation ${invoke.index} (${invoke.f} of process ${invoke.process})`;
}
