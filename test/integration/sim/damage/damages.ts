/**
 * Damages for the history of any workload. They know no workload and no function, only the shape of calls:
 *
 * - A *read* is a call whose answer tells the client something: it is neither null nor the argument again.
 * - A *blind* function has no reads and never fails, so its calls show nothing of the system.
 *
 * Each damage gives the reason why its result is certainly wrong. Where that reason does not hold for a workload, the
 * damage does not apply, and returns nothing.
 */
import type { CheckContext, LogEntry } from '../../../../harness/history/checker.ts';
import { pairCalls, type History, type Operation } from '../../../../harness/history/operation.ts';
import { canonical, equal, isJsonObject, type Json } from '../../../../harness/base/json.ts';

/** What checkers see of a run. */
export interface Run {
  readonly history: History;
  readonly logs: CheckContext['logs'];
}

/** A run without faults, and the time in nanoseconds at which its final operations may begin. */
export interface Whole extends Run {
  readonly finalFrom: number;
}

export interface Damaged extends Run {
  readonly name: string;
  /** True: the run shows a violation. False: it only lacks the evidence for a pass. */
  readonly isViolation: boolean;
  /** If the checkers pass this other run, the damage breaks no promise. */
  readonly unless?: Run | undefined;
}

/** `shorter` has the same seed and the same final operations. It shows what the system held at an earlier time. */
type Damage = (run: Whole, shorter: Whole) => Omit<Damaged, 'name' | 'isViolation'> | undefined;

interface Ended {
  readonly invoke: Operation;
  readonly completion: Operation;
}

const INVENTED_FROM = 987_654_321;
/** Few, so that a checker cannot rely on the mass of errors. Not one, because a single invented id is a good id. */
const READS_DAMAGED = 2;

const isList = (value: Json | undefined): value is readonly Json[] => Array.isArray(value);

function callsIn(history: History): Ended[] {
  return pairCalls(history).flatMap(({ invoke, completion }) => (completion ? { invoke, completion } : []));
}

function isRead({ invoke, completion: { type, value } }: Ended): boolean {
  return type === 'ok' && value !== null && !equal(value, invoke.value);
}

export const readsIn = (history: History): Ended[] => callsIn(history).filter(isRead);

const questionOf = ({ invoke: { f, key = null, value } }: Ended): string => canonical([f, key, value]);

/** The history of these calls. Each part begins after the one before it, and keeps its own order and pace. */
function historyOf(...parts: readonly (readonly Ended[])[]): History {
  const history: Operation[] = [];
  for (const calls of parts) {
    const entries = calls.flatMap(({ invoke, completion }) => [invoke, completion]);
    entries.sort((a, b) => a.index - b.index);
    const shift = Math.max(0, (history.at(-1)?.time ?? 0) + 1 - (entries.at(0)?.time ?? 0));
    for (const entry of entries) history.push({ ...entry, index: history.length, time: entry.time + shift });
  }
  return history;
}

/**
 * Changes the answers of the last reads for which `answer` has another one, all of one function. Reads with the same
 * `nameOf` count as one.
 */
function withAnswers(
  run: Run,
  answer: (read: Ended) => Json,
  nameOf: (read: Ended) => unknown = (read) => read,
): Run | undefined {
  const changes = readsIn(run.history)
    .reverse()
    .map((read) => ({ read, value: answer(read) }))
    .filter(({ read, value }) => !equal(value, read.completion.value));
  if (changes.length === 0) return undefined;
  const ofLast = changes.filter(({ read }) => read.invoke.f === changes[0].read.invoke.f);
  const chosen = [...Map.groupBy(ofLast, ({ read }) => nameOf(read)).values()].slice(0, READS_DAMAGED);
  const history = [...run.history];
  for (const { read, value } of chosen.flat()) history[read.completion.index] = { ...read.completion, value };
  return { history, logs: run.logs };
}

/** Maps the items of a list or the fields of an object, each with its counterpart in `beside`. */
function mapParts(value: Json, beside: Json | undefined, map: (part: Json, beside?: Json) => Json): Json {
  if (isList(value)) return value.map((item, at) => map(item, isList(beside) ? beside.at(at) : undefined));
  if (!isJsonObject(value)) return value;
  const others = isJsonObject(beside) ? beside : {};
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, map(part, others[name])]));
}

/** Replaces every number and text that does not repeat the argument, each by another one. */
function invented(whole: Json, argument: Json): Json {
  let next = INVENTED_FROM;
  const invent = (value: Json, asked?: Json): Json => {
    if (value === asked) return value;
    if (typeof value === 'number') return next++;
    return typeof value === 'string' ? `invented ${next++}` : mapParts(value, asked, invent);
  };
  return invent(whole, argument);
}

/** Repeats the last item of each outermost list that does not mirror the argument. */
function repeated(value: Json, argument?: Json): Json {
  if (isList(value) && !isList(argument)) return [...value, ...structuredClone(value.slice(-1))];
  return mapParts(value, argument, repeated);
}

/**
 * Whether the fields of two answers are related in the same way: they are numbers with the same total, or copies of one
 * value. A workload may promise no more than that, as a bank does.
 */
function areAlike(...answers: readonly [Json, Json]): boolean {
  const [one, other] = answers.map((answer) => (isJsonObject(answer) ? Object.values(answer) : []));
  if (one.length < 2 || other.length < 2) return false;
  const total = (parts: readonly Json[]): number =>
    parts.reduce<number>((sum, part) => sum + (typeof part === 'number' ? part : NaN), 0);
  return (
    total(one) === total(other) || [one, other].every((parts) => parts.every((part) => equal(part, parts[0])))
  );
}

/** `now`, with the first field that differs taken from `before`. */
function torn(now: Json, before: Json): Json {
  let isTorn = false;
  return mapParts(now, before, (part, old = part) => {
    if (isTorn || equal(old, part)) return part;
    isTorn = true;
    return old;
  });
}

/** The calls of a run before its final operations, and these. */
function phasesOf({ history, finalFrom }: Whole): [working: Ended[], final: Ended[]] {
  const { working = [], final = [] } = Object.groupBy(callsIn(history), ({ invoke: { time } }) =>
    time < finalFrom ? 'working' : 'final',
  );
  return [working, final];
}

const functionsOf = (calls: readonly Ended[]): Set<string> => new Set(calls.map(({ invoke }) => invoke.f));
const answersOf = (calls: readonly Ended[]): Json[] =>
  calls.filter(isRead).map(({ completion }) => completion.value);

/**
 * The shorter run gets the later writes of the whole one, and keeps its own final reads. It gets no later call that
 * reads as the final operations do, unless there are no others, so that the loss is the only sign. It is a loss if the
 * final reads of the whole run show something else.
 */
const loseWrites: Damage = (run, shorter) => {
  const [[all, final], [early, oldFinal]] = [phasesOf(run), phasesOf(shorter)];
  const old = answersOf(oldFinal);
  if (answersOf(final).every((now) => old.some((then) => equal(now, then) || areAlike(now, then)))) return;
  const [used, reading] = [final, final.filter(isRead)].map(functionsOf);
  const later = all.filter(({ invoke: { time } }) => time >= shorter.finalFrom);
  const writes = later.filter((call) => {
    const { f, value } = call.invoke;
    const isBlindUse = reading.has(f) && call.completion.type === 'ok' && !isRead(call);
    return value !== null && (!used.has(f) || isBlindUse);
  });
  return { history: historyOf(early, writes.length > 0 ? writes : later, oldFinal), logs: shorter.logs };
};

/**
 * The last reads get the oldest other answer that the same question ever had. If there are final reads, only these are
 * changed, for all clients that ask the question: no workload lets all of them be stale. If the two answers are alike,
 * only one field is turned back.
 */
const turnBack: Damage = (run, shorter) => {
  const answered = [shorter, run]
    .flatMap(({ history }) => callsIn(history))
    .filter(({ completion }) => completion.type === 'ok');
  const asked = Map.groupBy(answered, questionOf);
  const oldAnswer = (read: Ended): Json => {
    const now = read.completion.value;
    const olds = (asked.get(questionOf(read)) ?? [])
      .map(({ completion }) => completion)
      .filter(({ value, time }) => !equal(value, now) && time <= read.invoke.time);
    // A cache may miss, so null is the last choice.
    const old = olds.find(({ value }) => value !== null) ?? olds.at(0);
    if (old === undefined) return now;
    return areAlike(now, old.value) ? torn(now, old.value) : old.value;
  };
  const [, final] = phasesOf(run);
  if (!final.some(isRead)) return withAnswers(run, oldAnswer);
  const ifFinal = (read: Ended): Json =>
    read.invoke.time < run.finalFrom ? read.completion.value : oldAnswer(read);
  return withAnswers(run, ifFinal, questionOf);
};

/**
 * The last reads show an effect twice: a list repeats an item, and a sum of the key's writes counts one of them again.
 * No stock workload asks for the same item twice. Two kinds of objects show no repetition. A value that is overwritten
 * stays as it is. And a list of written values whose order is free is a set, which a second addition does not change.
 */
const repeatEffect: Damage = (run) => {
  const writes = callsIn(run.history).filter((call) => call.completion.type === 'ok' && !isRead(call));
  const writtenTo = ({ invoke: { key = null } }: Ended): Json[] =>
    writes.filter(({ invoke }) => equal(key, invoke.key ?? null)).map(({ invoke }) => invoke.value);
  const damaged = withAnswers(run, (read) => {
    const { value } = read.completion;
    const terms = writtenTo(read).filter((term) => typeof term === 'number');
    const isSum = terms.length > 1 && value === terms.reduce((sum, term) => sum + term, 0);
    return isSum ? value + Math.max(...terms) : repeated(value, read.invoke.value);
  });
  const unless = withAnswers(run, (read) => {
    const [{ value }, written] = [read.completion, writtenTo(read)];
    return isList(value) && value.every((item) => written.includes(item)) ? value.toReversed() : value;
  });
  return damaged && { ...damaged, unless };
};

/** The last reads return numbers and texts that no client wrote and no node logged, the same ones in each read. */
const inventValue: Damage = (run) =>
  withAnswers(run, ({ invoke, completion }) => invented(completion.value, invoke.value));

/** Only blind functions are left, and no logs. Then nothing shows what the system did. */
const removeReads: Damage = ({ history }) => {
  const calls = callsIn(history);
  const telling = calls.filter((call) => isRead(call) || call.completion.type !== 'ok');
  // If no function tells anything, the clients judge the answers themselves.
  const functions = functionsOf(telling.length === 0 ? calls : telling);
  return { history: historyOf(calls.filter(({ invoke: { f } }) => !functions.has(f))), logs: {} };
};

const DAMAGES = {
  'lose acknowledged writes': loseWrites,
  'turn a read back': turnBack,
  'repeat an effect': repeatEffect,
  'invent a value': inventValue,
  'remove all reads': removeReads,
};

/** The run after each damage that applies to it. */
export function damagedHistories(run: Whole, shorter: Whole): Damaged[] {
  return Object.entries(DAMAGES).flatMap(([name, damage]) => {
    const damaged = damage(run, shorter);
    return damaged === undefined ? [] : { ...damaged, name, isViolation: damage !== removeReads };
  });
}

/** The run with another name for one function. */
export function renamed({ history, logs }: Run, f: string): Run {
  return { history: history.map((entry) => (entry.f === f ? { ...entry, f: `renamed-${f}` } : entry)), logs };
}

/** For a workload that is judged by the logs alone. */
export function damagedLogs({ history, logs }: Run): Damaged[] {
  const invent = (entry: LogEntry): LogEntry =>
    invented(entry, { time: entry.time, level: entry.level, event: entry.event }) as LogEntry;
  const changed = Object.fromEntries(Object.entries(logs).map(([node, log]) => [node, log.map(invent)]));
  return [
    { history, logs: changed, name: 'invent a value', isViolation: true },
    { history, logs: {}, name: 'remove all reads', isViolation: false },
  ];
}
