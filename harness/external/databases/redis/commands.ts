/** What a command of Redis means to the proxy: whether it writes, and which of its words are secret. */
import { HIDDEN, hidePasswords, isSecret, namesSecret } from '../../../base/passwords.ts';
import { type Effects, type Reply, TEXT_MAX } from '../framing.ts';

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
export const SCRIPTS = /^(?:EVAL|EVALSHA|FCALL)$/;

export interface Command {
  /** In upper case. */
  readonly name: string;
  /** The first of its arguments, and the number of all. */
  readonly words: readonly string[];
  readonly count: number;
}

export type Effect = Omit<Reply, 'outcome'>;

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

/** Whether a command may change data, as far as its name tells. Undefined if it does not touch any. */
export function guessEffect(name: string): 'read' | 'write' | undefined {
  if (SESSION.test(name)) return undefined;
  return LIKE_READS.test(name) && !UNLIKE_READS.test(name) ? 'read' : 'write';
}

/** Whether the reply can be a secret. */
export function mentionsSecret({ name, words }: Command): boolean {
  return LOGINS.test(name) || words.some(namesSecret);
}

/** A value has the name of its field and key. Where the command does not tell those, all earlier words count. */
export function showCommand({ name, words }: Command): string {
  if (LOGINS.test(name)) return `${name} ${HIDDEN}`;
  const firstValue = FIRST_VALUE[name];
  const listNames = (at: number): readonly string[] => {
    if (firstValue === undefined) return words.slice(0, at).filter((word) => !JSON_VALUE.test(word));
    const isValue = at >= firstValue && (at - firstValue) % 2 === 0;
    return isValue ? [...words.slice(0, firstValue - 1), words[at - 1]] : [];
  };
  const shown = words.map((word, at) => (isSecret(listNames(at).join(' '), word) ? HIDDEN : hideInKey(word)));
  return [name, ...shown].join(' ').slice(0, TEXT_MAX);
}

/** In `token:abc`, the key itself has the secret. */
function hideInKey(word: string): string {
  const parts = /^[^\s"'/]+$/.test(word) ? word.split(':') : [word];
  return hidePasswords(
    parts.map((part, at) => (isSecret(parts.slice(0, at).join(':'), part) ? HIDDEN : part)).join(':'),
  );
}
