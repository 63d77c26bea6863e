/** What the transactions of a history read and wrote, with keys and values as sentences show them. */
import { asList, type Json } from '../../../harness/base/json.ts';
import { pairCalls, type Call, type History } from '../../../harness/history/operation.ts';
import { show } from '../../../harness/history/words.ts';

export interface Write {
  readonly key: string;
  readonly value: Json;
}

/** A read of a key, or a row that a predicate read returned. */
export interface Read extends Write {
  /** What its own transaction had written by then. */
  readonly own: readonly Write[];
}

export interface Search {
  readonly name: string;
  readonly matches: (value: Json) => boolean;
  readonly found: Readonly<Record<string, Json>>;
  readonly own: readonly Write[];
}

export interface Transaction extends Call {
  /** Counts from 1, in order of invocation. */
  readonly number: number;
  readonly outcome: string;
  readonly writes: readonly Write[];
  readonly reads: readonly Read[];
  readonly searches: readonly Search[];
  /** The keys and predicates that it asked for. */
  readonly asked: readonly string[];
}

const nameKey = (key: Json): string => (typeof key === 'string' ? key : show(key));

function toSearch(predicate: Json, found: Json): Omit<Search, 'own'> {
  const [f, first, second] = asList(predicate) as [string?, number?, number?];
  const name = { '=': ` = ${show(first)}`, mod: ` mod ${first} = ${second}` }[f] ?? '';
  const holds = (value) => f === undefined || (f === '=' ? value === first : value % first === second);
  return {
    name: `all values${name}`,
    matches: (value) => value !== null && holds(value),
    found: found ?? {},
  };
}

function toTransaction(call: Call, place: number): Transaction {
  const { invoke, completion } = call;
  const outcome = completion?.type ?? 'info';
  const given =
    invoke.f === 'init' && !Array.isArray(invoke.value)
      ? Object.entries(invoke.value).map(([key, value]) => ['w', key, value])
      : asList((outcome === 'ok' ? completion : invoke).value);
  const steps = given.map(([f, of, value = null]) => {
    const key = nameKey(invoke.key === undefined ? of : [invoke.key, of]);
    const search = f === 'rp' ? toSearch(of, value) : undefined;
    return { key, value: f === 'delete' ? null : value, search, isRead: ['r', 'read', 'rp'].includes(f) };
  });
  const answered = steps.flatMap((step, at) =>
    outcome === 'ok' && step.isRead
      ? [{ ...step, own: steps.slice(0, at).filter(({ isRead }) => !isRead) }]
      : [],
  );
  const reads = answered.flatMap(({ key, value, search, own }) =>
    Object.entries(search?.found ?? { [key]: value }).map(([name, row]) => ({ key: name, value: row, own })),
  );
  return {
    ...call,
    number: place + 1,
    outcome,
    writes: steps.filter(({ isRead }) => !isRead),
    reads,
    searches: answered.flatMap(({ search, own }) => (search === undefined ? [] : [{ ...search, own }])),
    asked: steps.filter(({ isRead }) => isRead).map(({ key, search }) => search?.name ?? key),
  };
}

export function listTransactions(history: History): Transaction[] {
  return pairCalls(history.filter(({ f }) => f === 'txn' || f === 'init')).map(toTransaction);
}

export const writesTo = ({ writes }: Transaction, key: string): Json[] =>
  writes.filter((write) => write.key === key).map(({ value }) => value);

export const readsOf = ({ reads }: Transaction, key: string): Json[] =>
  reads.filter((read) => read.key === key).map(({ value }) => value);

export const wrote = (writer: Transaction, key: string, text: string): boolean =>
  writesTo(writer, key).some((value) => show(value) === text);

/** Whether a read returned this value, or a list with this element. */
export const read = (reader: Transaction, key: string, text: string): boolean =>
  readsOf(reader, key).some((value) => [value, ...asList(value)].some((item) => show(item) === text));

export const returnedBefore = (first: Transaction, second: Transaction): boolean =>
  first.outcome === 'ok' && first.completion.index < second.invoke.index;
