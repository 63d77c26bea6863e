/**
 * The secrets in operations, which a replay must send again.
 *
 * - A value from the environment or from the target's code gets a label, by which `restoreSecrets` finds it again.
 * - Values that the workload makes up, such as the passwords of new accounts, follow from the run's seed. They are no
 *   secret to anybody who has the run, and stay in its files. So do the tokens that a simulated system has issued.
 * - Any other value is hidden, and only the user can supply it: a token that a real system has issued, or a *constant*
 *   that the target has read from some file.
 */
import { readFileSync } from 'node:fs';
import { attempt } from '../attempt.ts';
import { getOrInsert } from '../collections.ts';
import { UsageError } from '../errors.ts';
import { listUserFiles } from '../loading/loaded-files.ts';
import { PLACEHOLDER, hidePasswords, mapScalars, namesPassword } from '../passwords.ts';
import { listFew } from '../words.ts';
import { learnFromData, listNamedSecrets } from './learn.ts';
import {
  LENGTH_MIN,
  type Secret,
  addSecret,
  encode,
  findByLabel,
  isDistinctive,
  keepVisible,
  replaceKnown,
  resemblesApiKey,
  setOrigin,
} from './registry.ts';
import { learnEnvFiles, learnVariables } from './variables.ts';

/** The label of a variable of the shell. Other labels have a dot, or are a digest. */
const VARIABLE_LABEL = /^(?![a-z]{10}$)\w+$/;

/** The labels of the secrets that are learned only when the cluster's programs start. */
const KNOWN_AT_START = /^(?:env|args|files|secrets|login)\./;
/** The most values that a user must supply for a replay. */
const CONSTANTS_MAX = 5;
const TOKEN_LENGTH_MIN = 16;

/** The values that `guessOrigin` has taken for constants, although the user's code does not contain them. */
const presumedConstants = new Set<Secret>();

/** An entry of a history, or an operation of a repro, which has no type. */
interface Entry {
  readonly type?: string;
  readonly value?: unknown;
  readonly key?: unknown;
}

export interface NoteOptions {
  readonly isSimulated?: boolean;
  /** True for the operations of a repro. A value that an earlier run has left visible there stays visible. */
  readonly isListed?: boolean;
  /** True in a pass over a whole history. A value may have been in an invocation before it was known as a secret. */
  readonly isFinal?: boolean;
}

/** Learns the secrets of an entry, and where they come from. Returns whether it has any. */
export function noteOperation({ type = 'invoke', value, key }: Entry, options: NoteOptions): boolean {
  // A client may put the key into a query, where it would look like the key of an API.
  if (typeof key === 'string' && resemblesApiKey(key)) keepVisible(key);
  if (!hasText(value) && !hasText(key)) return false;
  learnFromData(value);
  let hasSecret = false;
  // `replaceKnown` serves as a search here: its callback returns false, so nothing is replaced.
  const note = (secret: Secret): false => {
    hasSecret = true;
    if (secret.label === undefined) noteOrigin(secret, type === 'invoke', options);
    return false;
  };
  const search = (text: string): string => replaceKnown(text, note);
  mapScalars([value, key], '', (scalar) => (typeof scalar === 'string' ? search(scalar) : scalar), search);
  return hasSecret;
}

/** Most operations have only numbers and short words, and this is the fastest way to tell. */
function hasText(value: unknown): boolean {
  if (typeof value === 'string') return value.length >= LENGTH_MIN;
  return Array.isArray(value) ? value.some(hasText) : typeof value === 'object' && value !== null;
}

function noteOrigin(secret: Secret, isInvocation: boolean, options: NoteOptions): void {
  const { isSimulated = false, isFinal = false, isListed = false } = options;
  // The final pass sees the entries in order, so it overrides an origin that was guessed during the run.
  const needsOrigin = secret.origin === undefined || (isFinal && secret.isSettled !== true);
  if (isFinal || isListed) secret.isSettled = true;
  if (!needsOrigin) {
    // A simulated system issues the same token in every replay, so one that a client sends back can stay visible.
    if (isInvocation && isSimulated && secret.origin === 'system') setOrigin(secret, 'workload');
    return;
  }
  if (!isInvocation) {
    setOrigin(secret, 'system');
    return;
  }
  const { variables, literals } = readCode();
  const label = variables.get(secret.value) ?? literals.get(secret.value);
  if (label !== undefined) addSecret(secret.value, secret.name, label);
  else setOrigin(secret, isListed ? 'workload' : guessOrigin(secret));
}

/**
 * Guesses whether a value that an invocation sends is a constant or was generated. A workload has few constants and
 * generates many values. So values count as constants until there are more than `CONSTANTS_MAX`, and then all of them
 * count as generated.
 */
function guessOrigin(secret: Secret): Secret['origin'] {
  // Workloads label their clients and attempts with tokens such as `client-1`.
  if (!namesPassword(secret.name) && !resemblesApiKey(secret.value) && secret.value.length < TOKEN_LENGTH_MIN)
    return 'workload';
  if (readCode().texts.some((text) => text.includes(secret.value))) return 'constant';
  if (presumedConstants.size > CONSTANTS_MAX) return 'workload';
  presumedConstants.add(secret);
  if (presumedConstants.size <= CONSTANTS_MAX) return 'constant';
  for (const earlier of presumedConstants) setOrigin(earlier, 'workload');
  return 'workload';
}

interface UserCode {
  readonly texts: readonly string[];
  /** The labels of the values that the code has beside a secret's name. */
  readonly literals: ReadonlyMap<string, string>;
  /** The names of all variables of the shell, by their values. */
  readonly variables: ReadonlyMap<string | undefined, string>;
}

let code: UserCode | undefined;

function readCode(): UserCode {
  const files = listUserFiles();
  if (code?.texts.length === files.size) return code;
  const texts = [...files].map((file) => attempt(() => readFileSync(file, 'utf8')) ?? '');
  const valuesByName = new Map<string, Set<string>>();
  // `hidePasswords` serves as a search here.
  for (const text of texts)
    hidePasswords(text, (value, name) => {
      if (isDistinctive(value))
        getOrInsert(valuesByName, name.replaceAll(/\W/g, ''), () => new Set()).add(value);
      return value;
    });
  // With the count in the label, a replay does not take the wrong value after the code has gained or lost one.
  const literals = [...valuesByName].flatMap(([name, values]) =>
    [...values].map(
      (value, at) => [value, `code.${name}${values.size > 1 ? `.${at + 1}-of-${values.size}` : ''}`] as const,
    ),
  );
  const variables = Object.entries(process.env).map(([name, value]) => [value, name] as const);
  return (code = { texts, literals: new Map(literals), variables: new Map(variables) });
}

/**
 * Returns stored data with its secrets in place. Throws a UsageError that names the variables to set.
 *
 * @param hasStarted whether the cluster has started. Until then, the secrets of its programs stay placeholders.
 */
export function restoreSecrets<T>(data: T, hasStarted = true): T {
  const missing = new Map<string, string>();
  const restore = (text: string, field = ''): string =>
    text.replaceAll(PLACEHOLDER, (placeholder, encoding: string | undefined, label: string) => {
      if (!hasStarted && KNOWN_AT_START.test(label)) return placeholder;
      const value = findValue(label);
      if (value !== undefined) return encode(value, encoding ?? '') ?? value;
      missing.set(nameVariable(label), field === '' ? placeholder : `${field}: ${placeholder}`);
      return placeholder;
    });
  const restored = mapScalars(
    data,
    '',
    (scalar, field) => (typeof scalar === 'string' ? restore(scalar, field) : scalar),
    restore,
  );
  if (missing.size === 0) return restored as T;
  const steps = [...missing].map(
    ([variable, placeholder]) => `set ${variable} to the value of "${placeholder}"`,
  );
  throw new UsageError(`the run had secrets, which were not stored. To repeat it, ${listFew(steps)}`);
}

function findValue(label: string): string | undefined {
  const given = process.env[nameVariable(label)];
  if (given === undefined || given === '') {
    learnEnvFiles(process.cwd());
    const literal = [...readCode().literals].find(([, literalLabel]) => literalLabel === label)?.[0];
    return literal ?? findByLabel(label);
  }
  // The secret may be only a part of the variable, as the password of a URL is.
  if (VARIABLE_LABEL.test(label)) {
    learnVariables({ [label]: given });
    return findByLabel(label) ?? given;
  }
  const value = listNamedSecrets(given).at(0)?.[1] ?? given;
  addSecret(value, 'password', label);
  return value;
}

function nameVariable(label: string): string {
  return VARIABLE_LABEL.test(label)
    ? label
    : `SPLITBRAIN_SECRET_${label.replaceAll(/\W/g, '_').toUpperCase()}`;
}
