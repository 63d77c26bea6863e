/**
 * Classifies Redis commands for the proxy: whether a command writes, which keys it uses, and which of its arguments are
 * secret. The server's catalog (the reply to COMMAND) says which commands write. The patterns below fill its gaps, and
 * replace it for stored statements and until it has been read.
 */
import { HIDDEN, hidePasswords, isSecret, namesSecret } from '../../base/passwords.ts';
import type { Action, Reading, Reply, StatementKind, Traits } from '../../history/external/statement.ts';
import { type Effect, type Effects, type Framed, TEXT_MAX, readCommandTraits } from '../framing.ts';

/** Commands whose arguments can include a password that has no name. */
const PASSWORD_COMMANDS = /^(?:AUTH|HELLO|ACL|CONFIG|MIGRATE)$/;
/** Commands whose arguments alternate between names and values, with the position of the first value. */
const FIRST_VALUE_POSITION: Readonly<Partial<Record<string, number>>> = {
  MSET: 1,
  MSETNX: 1,
  HSET: 2,
  HMSET: 2,
};
const UNKNOWN_COLUMN = '';
const JSON_VALUE = /^\[?\{"/;
/** These change no data, although the server's catalog does not say so. */
const SESSION_COMMANDS =
  /^(?:PING|INFO|CLIENT|SELECT|AUTH|HELLO|SCRIPT|(?:UN)?WATCH|MULTI|DISCARD|.?(?:UN)?SUBSCRIBE)$/;
/** Without the catalog, a command counts as a write unless its name matches this. */
const READ_NAMES =
  /^(?:.?GET(?:ALL|RANGE)?|HMGET|EXISTS|P?TTL|TYPE|KEYS|.*(?:LEN|CARD|SCAN|RANGE\w*|MEMBERS?|SCORE|_RO))$/;
/** Some writes match `READ_NAMES` too, such as ZREMRANGEBYSCORE and ZRANGESTORE. Their names contain one of these. */
const WRITE_WORDS = /REM|SET|STORE/;
/** These remove an item from a queue. The reply nil means that the queue was empty, and nothing has changed. */
const DEQUEUE_COMMANDS = /POP|MOVE|^XREADGROUP$/;
/** These reply with the number of their changes. */
const COUNTING_WRITES = /^(?:(?!H?GETDEL)\w*(?:DEL|UNLINK|REM|NX)|SADD)$/;
/** These wait on the server until a queue has an item, or until their timeout. */
const BLOCKING = /^(?:B[LRZ]M?(?:POP|MOVE)|XREAD.* BLOCK )/i;
export const SCRIPTS = /^(?:EVAL|EVALSHA|FCALL)$/;
const TRANSACTION_COMMANDS: Readonly<Partial<Record<string, StatementKind>>> = {
  MULTI: 'begin',
  EXEC: 'commit',
  DISCARD: 'rollback',
};
/** Any other write is an update. */
const ACTIONS = [
  [/^(?:[LR]PUSHX?|[SXZ]ADD)$/, 'insert'],
  [/DEL|UNLINK|REM|POP/, 'delete'],
] as const;
/** For commands with several keys: whether the argument at a position is a key. By default, only the first one is. */
const KEY_POSITIONS: readonly (readonly [RegExp, (at: number, count: number) => boolean])[] = [
  [/^(?:MGET|DEL|UNLINK|EXISTS|TOUCH|PF(?:COUNT|MERGE)|S(?:INTER|UNION|DIFF)(?:STORE)?)$/, () => true],
  [/^MSET(?:NX)?$/, (at) => at % 2 === 0],
  [/^(?:RENAME(?:NX)?|COPY|(?:B?L|S)MOVE|B?RPOPLPUSH)$/, (at) => at < 2],
  [/^B(?:[LR]POP|ZPOPM..)$/, (at, count) => at < count - 1],
];
/** These use keys that they do not name, or name them at positions that depend on their options. */
const COMMANDS_WITH_UNKNOWN_KEYS = [
  /^(?:KEYS|SCAN|RANDOMKEY|DBSIZE|FLUSH|SWAPDB|MOVE|SORT|BITOP|OBJECT|X(?:READ|GROUP|INFO)|Z(?:INTER|UNION|DIFF))/,
  /MPOP|STORE|INTERCARD|_RO$/,
];

export interface Command {
  /** In upper case. */
  readonly name: string;
  /** The first arguments. The parser drops the rest of a long command. */
  readonly words: readonly string[];
  /** The number of all arguments, including the dropped ones. */
  readonly count: number;
}

/**
 * Decides whether a successful command has changed data. If that is uncertain, `doubt` names the command.
 *
 * @param isNil whether the reply was nil
 */
export function findEffect({ name, words }: Command, isNil: boolean, catalog: Effects | undefined): Effect {
  if (SESSION_COMMANDS.test(name)) return { isCommit: false };
  if (catalog === undefined) {
    if (!READ_NAMES.test(name)) return { isCommit: true, doubt: undefined };
    return { isCommit: false, doubt: WRITE_WORDS.test(name) ? name : undefined };
  }
  // The catalog lists subcommands as `object|encoding`.
  const effect = catalog.get(`${name}|${words.at(0)}`.toLowerCase()) ?? catalog.get(name.toLowerCase());
  if (effect === undefined)
    return { isCommit: false, doubt: SCRIPTS.test(name) ? `${name} ${words.at(0)}` : name };
  const foundEmptyQueue = isNil && DEQUEUE_COMMANDS.test(name);
  return { isCommit: effect === 'write' && !foundEmptyQueue };
}

/**
 * Interprets a reply that is not an error.
 *
 * @param strings the first values of the reply
 * @param isShown whether those values may be recorded, because they cannot be secrets
 */
export function readReply(
  command: Omit<Command, 'count'>,
  strings: readonly string[],
  isShown: boolean,
): Reply {
  const text = strings.join(' ');
  if (command.name === 'EXEC' && text === 'nil') return { status: 'rolled back', rows: 0 };
  const values = strings.filter((value) => value !== 'OK');
  const isOnlyOk = strings.length > 0 && values.length === 0;
  return {
    status: 'ok',
    rows: isOnlyOk ? undefined : values.filter((value) => value !== '0' && value !== 'nil').length,
    isNoOp: hasChangedNothing(command, text),
    values: isShown ? values : undefined,
  };
}

/** Whether the reply shows that a write had no effect, as when SET … NX finds that its key exists. */
function hasChangedNothing({ name, words }: Omit<Command, 'count'>, reply: string): boolean {
  if (reply === '0') return COUNTING_WRITES.test(name);
  if (reply !== 'nil') return false;
  // SET … GET replies with the old value, so its nil does not mean that the write was skipped.
  if (name === 'SET') return !words.slice(2).some((word) => /^get$/i.test(word));
  return name === 'GETDEL' || DEQUEUE_COMMANDS.test(name);
}

/** @param script `EVALSHA` and the script's digest, if the command runs a script */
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
  const shown = hideSecretArguments(command);
  return {
    text: [command.name, ...shown].join(' ').slice(0, TEXT_MAX),
    reading: readCommand(command, shown),
  };
}

/** @param shown the command's arguments, with their secrets hidden */
export function readCommand(command: Command, shown: readonly string[]): Reading {
  const { name } = command;
  if (name in TRANSACTION_COMMANDS || SESSION_COMMANDS.test(name) || PASSWORD_COMMANDS.test(name))
    return { kind: TRANSACTION_COMMANDS[name] ?? 'other' };
  const action = findAction(name);
  const { keys, isPartial } = findKeys(command, shown);
  const reading: { -readonly [Field in keyof Reading]: Reading[Field] } = {
    kind: action === 'read' ? 'read' : 'write',
    tables: keys.map((key) => [action, key]),
  };
  if (isPartial) reading.isPartial = true;
  // A key counts as a table. Its rows are the fields of a hash, or the members of a list or a set.
  const hasField = name.startsWith('H') && shown.length > 1;
  if (hasField) reading.picks = { field: [shown[1]] };
  else if (action !== 'update') reading.picks = { [UNKNOWN_COLUMN]: shown.slice(1) };
  if (name === 'SET' || name === 'HSET') reading.sets = { [UNKNOWN_COLUMN]: shown.slice(hasField ? 2 : 1) };
  return reading;
}

function findAction(name: string): Action {
  if (READ_NAMES.test(name) && !WRITE_WORDS.test(name)) return 'read';
  return ACTIONS.find(([names]) => names.test(name))?.[1] ?? 'update';
}

/** `isPartial` says that the command may also use keys that are not listed. */
function findKeys(
  { name, words, count }: Command,
  shown: readonly string[],
): { keys: readonly string[]; isPartial: boolean } {
  if (SCRIPTS.test(name)) {
    // The form is `EVAL script keyCount keys… args…`. A script that declares no keys may get them as arguments.
    const keyCount = Number(words[1]);
    return { keys: keyCount ? shown.slice(2, 2 + keyCount) : shown.slice(2), isPartial: true };
  }
  const isKey = KEY_POSITIONS.find(([names]) => names.test(name))?.[1];
  if (isKey !== undefined)
    return { keys: shown.filter((_, at) => isKey(at, count)), isPartial: count > words.length };
  const keyAt = name.startsWith('XREAD') ? words.findIndex((word) => /^streams$/i.test(word)) + 1 : 0;
  const isPartial = COMMANDS_WITH_UNKNOWN_KEYS.some((names) => names.test(name));
  return { keys: shown.slice(keyAt, keyAt + 1), isPartial };
}

/** Whether the reply can be a secret. */
export function mentionsSecret({ name, words }: Command): boolean {
  return PASSWORD_COMMANDS.test(name) || words.some(namesSecret);
}

/**
 * Hides the arguments that are secrets. A secret is recognized by the names that it is stored under: its key and its
 * field, as in `HSET user:1 password abc`. If the command's layout is unknown, all earlier arguments count as names.
 */
function hideSecretArguments({ name, words }: Command): string[] {
  if (PASSWORD_COMMANDS.test(name)) return [HIDDEN];
  const firstValue = FIRST_VALUE_POSITION[name];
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
