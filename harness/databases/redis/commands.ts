/** What a command of Redis means to the proxy: whether it writes, its keys, and its secret words. */
import { HIDDEN, hidePasswords, isSecret, namesSecret } from '../../base/passwords.ts';
import type { Action, Reading, Reply, StatementKind, Traits } from '../../history/external/statement.ts';
import { type Effect, type Effects, type Framed, TEXT_MAX, readCommandTraits } from '../framing.ts';

/** Commands whose arguments can include a password that has no name. */
const LOGINS = /^(?:AUTH|HELLO|ACL|CONFIG|MIGRATE)$/;
/** Commands with names and values in turn, by the position of the first value among their arguments. */
const FIRST_VALUE: Readonly<Partial<Record<string, number>>> = { MSET: 1, MSETNX: 1, HSET: 2, HMSET: 2 };
const JSON_VALUE = /^\[?\{"/;
/** These change no data, although the server's catalog does not say so. */
const SESSION =
  /^(?:PING|INFO|CLIENT|SELECT|AUTH|HELLO|SCRIPT|(?:UN)?WATCH|MULTI|DISCARD|.?(?:UN)?SUBSCRIBE)$/;
/** Stands in for the catalog. Any other command counts as a write, and so may those that match `UNLIKE_READS`. */
const LIKE_READS =
  /^(?:.?GET(?:ALL|RANGE)?|HMGET|EXISTS|P?TTL|TYPE|KEYS|.*(?:LEN|CARD|SCAN|RANGE\w*|MEMBERS?|SCORE|_RO))$/;
const UNLIKE_READS = /REM|SET|STORE/;
/** With the reply nil, these have found nothing to take. An idle worker sends them all the time. */
const TAKES = /POP|MOVE|^XREADGROUP$/;
/** With the reply 0, these have changed nothing. */
const COUNTS_CHANGES = /^(?:(?!H?GETDEL)\w*(?:DEL|UNLINK|REM|NX)|SADD)$/;
/** An idle worker stays in one of these for as long as it likes. */
const BLOCKING = /^(?:B[LRZ]M?(?:POP|MOVE)|XREAD.* BLOCK )/i;
export const SCRIPTS = /^(?:EVAL|EVALSHA|FCALL)$/;
const CONTROLS: Readonly<Partial<Record<string, StatementKind>>> = {
  MULTI: 'begin',
  EXEC: 'commit',
  DISCARD: 'rollback',
};
/** Any other write is an update. */
const ACTIONS = [
  [/^(?:[LR]PUSHX?|[SXZ]ADD)$/, 'insert'],
  [/DEL|UNLINK|REM|POP/, 'delete'],
] as const;
/** Which arguments are keys, for the commands that have more than the first. */
const KEYS: readonly (readonly [RegExp, (at: number, count: number) => boolean])[] = [
  [/^(?:MGET|DEL|UNLINK|EXISTS|TOUCH|PF(?:COUNT|MERGE)|S(?:INTER|UNION|DIFF)(?:STORE)?)$/, () => true],
  [/^MSET(?:NX)?$/, (at) => at % 2 === 0],
  [/^(?:RENAME(?:NX)?|COPY|(?:B?L|S)MOVE|B?RPOPLPUSH)$/, (at) => at < 2],
  [/^B(?:[LR]POP|ZPOPM..)$/, (at, count) => at < count - 1],
];
/** These use keys that they do not name, or name them among other words. */
const UNLISTED = [
  /^(?:KEYS|SCAN|RANDOMKEY|DBSIZE|FLUSH|SWAPDB|MOVE|SORT|BITOP|OBJECT|X(?:READ|GROUP|INFO)|Z(?:INTER|UNION|DIFF))/,
  /MPOP|STORE|INTERCARD|_RO$/,
];

export interface Command {
  /** In upper case. */
  readonly name: string;
  /** The first of its arguments, and the number of all. */
  readonly words: readonly string[];
  readonly count: number;
}

/** What a command that has succeeded has done to the data. */
export function findEffect({ name, words }: Command, isNil: boolean, effects: Effects | undefined): Effect {
  if (SESSION.test(name)) return { isCommit: false };
  if (effects === undefined) {
    const isCommit = !LIKE_READS.test(name);
    return { isCommit, doubt: !isCommit && UNLIKE_READS.test(name) ? name : undefined };
  }
  const effect = effects.get(`${name}|${words.at(0)}`.toLowerCase()) ?? effects.get(name.toLowerCase());
  if (effect !== undefined) return { isCommit: effect === 'write' && !(isNil && TAKES.test(name)) };
  return { isCommit: false, doubt: SCRIPTS.test(name) ? `${name} ${words.at(0)}` : name };
}

/** Takes the first values of a reply that is not an error. */
export function readReply(
  { name, words }: Omit<Command, 'count'>,
  strings: readonly string[],
  isShown: boolean,
): Reply {
  const whole = strings.join(' ');
  if (name === 'EXEC' && whole === 'nil') return { status: 'rolled back', rows: 0 };
  const values = strings.filter((value) => value !== 'OK');
  const isOnlyAcknowledged = strings.length > 0 && values.length === 0;
  // With GET, the nil is the old value.
  const isPlainSet = name === 'SET' && !words.slice(2).some((word) => /^get$/i.test(word));
  const isNoOpIfNil = isPlainSet || TAKES.test(name) || name === 'GETDEL';
  return {
    status: 'ok',
    rows: isOnlyAcknowledged ? undefined : values.filter((value) => !/^(?:0|nil)$/.test(value)).length,
    isNoOp: whole === 'nil' ? isNoOpIfNil : whole === '0' && COUNTS_CHANGES.test(name),
    values: isShown ? values : undefined,
  };
}

/** @param script names a script by its digest */
export function readTraits(text: string, script: string | undefined): Traits {
  if (script !== undefined) return { template: script, verb: 'script' };
  // Most blocking commands end with their timeout in seconds, and 0 means none.
  const timeoutMs = 1000 * Number(text.split(' ').at(-1)) || Number.MAX_SAFE_INTEGER;
  return {
    ...readCommandTraits(text),
    isKeepAlive: /^(?:PING|INFO|HELLO|CLIENT|AUTH|SELECT)/.test(text),
    takesWork: /^(?:[LRZ]M?POP|LMOVE)/.test(text),
    reclaimsWork: /^X(?:AUTOCLAIM|PENDING)/.test(text),
    blocksMs: BLOCKING.test(text) ? timeoutMs : undefined,
    increments: /^[HZ]?(?:IN|DE)CR/.test(text) ? ['value'] : [],
  };
}

export function frameCommand(command: Command): Framed {
  const shown = hideWords(command);
  return {
    text: [command.name, ...shown].join(' ').slice(0, TEXT_MAX),
    reading: readCommand(command, shown),
  };
}

/** @param shown the words without secrets */
export function readCommand({ name, words, count }: Command, shown: readonly string[]): Reading {
  if (name in CONTROLS || SESSION.test(name) || LOGINS.test(name)) return { kind: CONTROLS[name] ?? 'other' };
  const isRead = LIKE_READS.test(name) && !UNLIKE_READS.test(name);
  const action: Action = isRead ? 'read' : (ACTIONS.find(([names]) => names.test(name))?.[1] ?? 'update');
  const isScript = SCRIPTS.test(name);
  const isKey = KEYS.find(([names]) => names.test(name))?.[1];
  const isUnlisted = isScript || (isKey === undefined && UNLISTED.some((names) => names.test(name)));
  const firstKey = name.startsWith('XREAD') ? words.findIndex((word) => /^streams$/i.test(word)) + 1 : 0;
  // A script that declares no keys may have them among its other arguments.
  const keys = isScript
    ? shown.slice(2, 2 + (Number(words[1]) || Infinity))
    : shown.filter((_, at) => isKey?.(at, count) ?? at === firstKey);
  const isHash = name.startsWith('H') && shown.length > 1;
  return {
    kind: isRead ? 'read' : 'write',
    tables: keys.map((key) => [action, key]),
    ...((isUnlisted || (isKey !== undefined && count > words.length)) && { isPartial: true }),
    ...((isHash || action !== 'update') && {
      picks: isHash ? { field: [shown[1]] } : { '': shown.slice(1) },
    }),
    ...(/^H?SET$/.test(name) && { sets: { '': shown.slice(isHash ? 2 : 1) } }),
  };
}

/** Whether the reply can be a secret. */
export function mentionsSecret({ name, words }: Command): boolean {
  return LOGINS.test(name) || words.some(namesSecret);
}

/** A value has the name of its field and key. Where the command does not tell those, all earlier words count. */
function hideWords({ name, words }: Command): string[] {
  if (LOGINS.test(name)) return [HIDDEN];
  const firstValue = FIRST_VALUE[name];
  const listNames = (at: number): readonly string[] => {
    if (firstValue === undefined) return words.slice(0, at).filter((word) => !JSON_VALUE.test(word));
    const isValue = at >= firstValue && (at - firstValue) % 2 === 0;
    return isValue ? [...words.slice(0, firstValue - 1), words[at - 1]] : [];
  };
  return words.map((word, at) => (isSecret(listNames(at).join(' '), word) ? HIDDEN : hideInKey(word)));
}

/** In `token:abc`, the key itself has the secret. */
function hideInKey(word: string): string {
  const parts = /^[^\s"'/]+$/.test(word) ? word.split(':') : [word];
  return hidePasswords(
    parts.map((part, at) => (isSecret(parts.slice(0, at).join(':'), part) ? HIDDEN : part)).join(':'),
  );
}
