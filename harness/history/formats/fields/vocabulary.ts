/**
 * The names that programs give to the fields of an entry, and their words for types and outcomes. Spelling does not
 * count: `ClientId`, `client_id` and `:client-id` are one name.
 */
import type { Json } from '../../../base/json.ts';
import type { OperationType } from '../../operation.ts';

/**
 * The usual names of each field, in groups. A name of an earlier group wins. Two names of one group leave the choice to
 * the user. A name that stands under several fields goes to the first one that it fits and that is still free.
 */
const NAMES = {
  process: [
    'process',
    'processid proc client clientid session sessionid thread threadid worker workerid actor goroutine',
  ],
  type: ['type', 'event eventtype kind phase action'],
  f: ['f', 'op operation function func fn method optype opname', 'action command cmd', 'kind type'],
  key: ['key', 'k'],
  value: ['value', 'val v'],
  start: ['start started begin call called invoke invoked invocation'],
  end: ['end ended finish finished complete completed completion', 'return returned', 'ret response'],
  input: ['input in arg args argument request req', 'command cmd op operation'],
  output: ['output out result res response resp reply returnvalue retval', 'ret return returned'],
  outcome: ['outcome status', 'ok success'],
  unknown: ['unknown indeterminate ambiguous timedout timeout pending'],
  found: ['found exists present'],
  expected: ['expected expect old oldvalue from'],
  next: ['next new newvalue to'],
  matched: ['matched swapped'],
  error: ['error', 'err'],
  time: ['time', 'timestamp ts t at'],
  index: ['index'],
  node: ['node'],
} as const;

export type Field = keyof typeof NAMES;
export const FIELDS = Object.keys(NAMES) as readonly Field[];

/** The user's names for fields, such as `worker` or `request.key`. An empty name says that the file lacks the field. */
export type FieldNames = Readonly<Partial<Record<Field, string>>>;

export function plainName(name: string): string {
  return name.toLowerCase().replaceAll(/[\s:_()#-]/g, '');
}

/** What may follow the name of a time, as in `started_at` and `end_time_ms`. */
const TIME_ENDING = /^(?:time|timestamp|ts|at)?(?:unix)?(?:[num]s|nanos?|micros?|millis?|s|secs?|seconds)?$/;

/** The group in which a plain name stands among the names of a field, or -1. */
export function rankOf(field: Field, name: string): number {
  const isTime = field === 'start' || field === 'end' || field === 'time';
  const fits = (usual: string): boolean =>
    name === usual || (isTime && name.startsWith(usual) && TIME_ENDING.test(name.slice(usual.length)));
  return NAMES[field].findIndex((group) => group.split(' ').some(fits));
}

/** `return`: the call has ended, and other fields say how. `absent`: it succeeded, and found no such key. */
export type Meaning = OperationType | 'return' | 'absent';

const WORDS: Readonly<Record<Meaning, string>> = {
  invoke: 'invoke call invocation start begin request',
  return: 'return ret response end complete completion',
  ok: 'ok success succeeded completed committed done found',
  absent: 'notfound keynotfound nokey errnokey',
  fail: 'fail failed aborted rejected',
  info: 'info unknown timeout timedout indeterminate ambiguous pending crashed maybe error err failure',
};

/** The meaning of each word. It also caches other spellings from the file, and has null for words without a meaning. */
const MEANINGS = new Map<string, Meaning | null>(
  Object.entries(WORDS).flatMap(([meaning, words]) =>
    words.split(' ').map((word) => [word, meaning as Meaning]),
  ),
);

const REMEMBERED_MAX = 200;
const WORD_LENGTH_MAX = 20;

/** What a type or an outcome means. Undefined for an unknown word. */
export function meaningOf(word: Json | undefined): Meaning | undefined {
  if (typeof word !== 'string' || word === '' || word.length > WORD_LENGTH_MAX) return undefined;
  let meaning = MEANINGS.get(word);
  if (meaning === undefined) {
    meaning = MEANINGS.get(plainName(word)) ?? null;
    if (MEANINGS.size < REMEMBERED_MAX) MEANINGS.set(word, meaning);
  }
  return meaning ?? undefined;
}

export function isType(type: Json | undefined): type is OperationType {
  return type === 'invoke' || type === 'ok' || type === 'fail' || type === 'info';
}

/** The usual functions that change an object. */
export const WRITING: ReadonlySet<string> = new Set(
  'write put set append cas delete add increment decrement broadcast enqueue push transfer send'.split(' '),
);

/** The updates of all built-in models and checkers, but for those of locks. */
export const UPDATING: ReadonlySet<string> = new Set([...WRITING, 'insert', 'remove', 'create']);

export const LOCKING: ReadonlySet<string> = new Set(
  ['acquire', 'release'].flatMap((f) => [f, `${f}-read`, `${f}-write`]),
);

export const isUpdate = (f: string): boolean => UPDATING.has(f) || LOCKING.has(f);
