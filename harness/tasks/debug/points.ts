/** Chooses the turns of a rehearsed run at which a debugger should stop. All functions are pure. */
import { periodOf, buildScene, timeOf } from '../../../reports/scene.ts';
import { UsageError } from '../../base/errors.ts';
import { NANOS_PER_MS, NANOS_PER_SECOND, parseDuration } from '../../base/time.ts';
import type { Problem } from '../../history/checker.ts';
import type { SavedStatement } from '../../history/external/statement.ts';
import { callsAt, type Call } from '../../history/operation.ts';
import type { Repro } from '../../repro/run/repro.ts';
import type { Rehearsal, Turn } from './rehearsal.ts';

/** The times of log entries are rounded by less than this. */
const LOG_ROUNDING_NS = 1000;
const FALLBACK_TURNS = 5;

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
  /** Whether reruns have shown that the failure is decided here. */
  readonly isDeciding?: boolean;
}

/** Throws a UsageError unless the text is a value of `--break-at`. */
export function parsePoint(text: string): Point {
  const parts: (string | undefined)[] = /^(?:(.+)@)?(?:(\d+)|(-?)([\d.]+) ?([a-z]+))$/.exec(text) ?? [];
  const [, node, index, sign, amount = '', unit = ''] = parts;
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
  const { turns } = rehearsal;
  const start = { turns, why: 'at the start, because no failure of this run names an operation or a time' };
  const laterTurns = turns.filter(({ node, time }) => node === certain?.node && time >= certain.time);
  // A node may handle several events at the same time. `certain.tied` is the deciding event's position among them.
  const decidingTurn = laterTurns
    .filter(({ time, what }) => time === certain?.time && what !== 'disk' && what !== 'io')
    .at(certain?.tied ?? 0);
  const choices = [
    {
      turns: laterTurns.filter(({ number }) => number >= (decidingTurn?.number ?? 0)),
      why: `${rehearsal.style.words.at} the event after which at least 7 of 8 reruns fail`,
      line: certain?.line,
      isDeciding: true,
    },
    ...(problem === undefined ? [] : chooseAtProblem(problem, rehearsal)),
    start,
  ];
  return choices.filter((choice) => choice.turns.length > 0);
}

/**
 * For a violated invariant, prefers a stop in a request that wrote the offending rows. The deciding event keeps the
 * first place if it lies in such a request too.
 */
export function preferCulprits(choices: Choice[], problem: Problem, rehearsal: Rehearsal): Choice[] {
  const { run, statements } = rehearsal;
  const calls = callsAt(problem.operations ?? [], run.history);
  const isBlamed = ({ operation, line }: SavedStatement): boolean =>
    line !== undefined &&
    line.line === problem.place?.line &&
    problem.operations?.includes(operation ?? -1) === true;
  const write = statements.findLast(isBlamed);
  const call = calls.find(({ invoke }) => invoke.index === write?.operation) ?? calls.at(-1);
  if (call === undefined) return choices;
  const turns = findHandlingTurns(call, rehearsal);
  const why = `where the problem appears (${problem.title}), at ${describeCall(call)}`;
  // The write was sent in the request's last turn before the write's time. Without a write, no turn matches.
  const sentNs = ((write?.atMs ?? -Infinity) - run.startedMs) * NANOS_PER_MS + LOG_ROUNDING_NS;
  const sendingTurnNs = turns.findLast(({ time }) => time <= sentNs)?.time;
  const atWrite = { turns: turns.filter(({ time }) => time === sendingTurnNs), why, line: write?.line?.line };
  const culpritTurns = new Set(calls.flatMap((culprit) => findHandlingTurns(culprit, rehearsal)));
  const deciding = choices.filter((choice) => choice.isDeciding && culpritTurns.has(choice.turns[0]));
  return [...deciding, atWrite, { turns, why }, ...choices].filter((choice) => choice.turns.length > 0);
}

/** Chooses the operation that the problem blames, and as fallbacks the last turns before the problem's time. */
function chooseAtProblem(problem: Problem, rehearsal: Rehearsal): Choice[] {
  const { plan, history, startedMs } = rehearsal.run;
  const run = { plan, history, results: { startedMs } };
  const { period, nodes, figures, ...scene } = buildScene(problem, run);
  // An application's invariants are checked only at intervals, so the problem's time is imprecise. Its last operation
  // is a better place to stop.
  const culprit = scene.culprit ?? (rehearsal.style.runsInsideFramework ? scene.calls.at(-1) : undefined);
  const marks = figures
    .slice(0, 1)
    .flatMap((figure) => (figure.shape === 'lanes' ? figure.lanes : []))
    .flatMap((lane) => lane.marks);
  // A contradiction between several marks of the figure exists from the moment at which the last of them begins.
  const contradiction = periodOf(
    marks.filter(({ look }) => look === 'wrong').map(({ from }) => timeOf(from, run)),
  );
  const end = ((contradiction ?? period)?.[1] ?? -Infinity) + LOG_ROUNDING_NS;
  const earlierTurns = rehearsal.turns.filter(
    ({ node, time }) => time <= end && (nodes.length === 0 || nodes.includes(node)),
  );
  const why = `where the problem appears (${problem.title})`;
  const atCulprit = culprit && {
    turns: findHandlingTurns(culprit, rehearsal),
    why: `${why}, at ${describeCall(culprit)}`,
  };
  // The last turn may run no code of the program, so the ones before it are candidates too.
  const atTime = earlierTurns
    .slice(-FALLBACK_TURNS)
    .reverse()
    .map((turn) => ({ turns: [turn], why: `${why}, located by its time` }));
  return atCulprit === undefined ? atTime : [atCulprit, ...atTime];
}

/**
 * The turns that handle an operation's requests. Prefers those at the node that responded, and then those that were not
 * refused, because a refusal usually only redirects the client to the leader.
 */
function findHandlingTurns({ invoke, completion }: Call, { run, turns }: Rehearsal): Turn[] {
  const operationNumber = run.history.filter(
    ({ process, type, index }) => process === invoke.process && type === 'invoke' && index <= invoke.index,
  ).length;
  const handling = turns.filter(
    ({ request }) =>
      request?.process === invoke.process &&
      (request.operationNumber === operationNumber || request.invokedNs === run.startedNs + invoke.time),
  );
  const accepted = handling.filter(({ request }) => request?.reply !== 'refused');
  const atRespondingNode = accepted.filter(({ node }) => node === completion?.node);
  return [atRespondingNode, accepted].find(({ length }) => length > 0) ?? handling;
}

function describeCall({ invoke }: Call): string {
  return `operation ${invoke.index} (${invoke.f} of process ${invoke.process})`;
}
