/**
 * Finds the secrets that the user has configured: in environment variables, and in a program's arguments and files.
 * Each gets a label that says where it is from, so that a replay can find it again.
 *
 * Many names only mention a secret, such as `TOKEN_TTL` and `SSH_KEY_FILE`. Their values stay visible.
 */
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parseEnv } from 'node:util';
import { attempt } from '../attempt.ts';
import { salvageText } from '../read-text.ts';
import { hidePasswords, isSecret, namesSecretVariable } from '../passwords.ts';
import { learnFromText, listQueryKeys } from './learn.ts';
import { addSecret, keepVisible } from './registry.ts';

/** `BASIC_AUTH` and `SLACK_WEBHOOK_URL`, and two settings of Redis. Only in variables do they name secrets. */
const OTHER_SECRET = /(?:^|_)(?:AUTH(?:ORIZATION)?|COOKIE|JWT|PAT|WEBHOOK(?:_URL)?|REQUIREPASS|MASTERAUTH)$/;
/** The last word of a variable that describes a secret, or of a key that only identifies something. */
const ABOUT_SECRET = new RegExp(
  '_(?:FILE|PATH|DIR|DIRECTORY|NAME|PREFIX|TYPE|ALGORITHM|HEADER|TTL|LENGTH|SIZE|COUNT|EXPIRY|EXPIRES_IN|MS|' +
    'ENCRYPTION|METHOD|POLICY|PLUGIN|USER|HOST|ENDPOINT|(?<!WEBHOOK_)UR[LI])$|' +
    '(?:^|_)(?:PUBLIC|PRIMARY|CACHE|SORT|PARTITION|ROUTING)_KEY$|^PWD$',
);
/** These values stay visible even if they are also a password, as they often are in test setups. */
const NAMES_PUBLIC_VALUE = /(?:^|_|^PG)(?:USER(?:NAME)?|DB|DATABASE|HOST)$/;
/** Most variables lack these, and compiling the exact patterns would delay the start of every command. */
const MAY_BE_SECRET =
  /key|token|secret|pass|pwd|credential|salt|pepper|private|pin|auth|cookie|jwt|pat$|webhook/i;
/** A key in base64 may begin with a slash too, but has neither a dot nor a first folder in one case. */
const PATH = /^(?:[.~]{1,2}\/|\/(?:[a-z]+|[A-Z][a-z]+)\/|\/[^\s:]*\.\w+$)/;
/** `--admin-password secret`, also within the script of a shell. */
const OPTION = /(?<![^\s'"])--?([a-z][\w.-]*)[= ](?!-)(?=(?:"([^"]*)"|'([^']*)'|([^\s'"]+)))/gi;
/** `API_KEY=secret npm test`. */
const ASSIGNMENT = /\b([A-Z][A-Z\d_]*)=(?:"([^"]*)"|'([^']*)'|([^\s'"]+))/g;
/** A line of a configuration in most formats: `name value`, `name = "value"` or `name: value`. */
const SETTING = /^[ \t-]*(?:export )?"?([a-z][\w.-]*)"?(?: *[=:] *| +)(?:"([^"\n]*)"|'([^'\n]*)'|(\S+))/gim;
/** A password in the ACL of Redis. */
const IN_ACL = /^user .*? >(\S+)/gm;
const PRIVATE_KEY = /-----BEGIN [A-Z ]*PRIVATE KEY-----([^]*?)-----END/g;
/** Code is full of names such as `token` whose values are more code. */
const SCRIPT = /\.[cm]?[jt]s$/;
const ENV_FILE = /^\.env(?:\.(?!.*(?:example|sample|template|dist)).+)?$/;
/** A search starts the same programs thousands of times. */
const ENTRIES_KEPT = 10_000;

const seenEntries = new Set<string>();

/** Whether splitbrain hides the value of this environment variable, or a part of it such as the password of a URL. */
export function isSecretVariable(name: string, value: string): boolean {
  return isWhollySecret(name, value) || listQueryKeys(value).length > 0 || hidePasswords(value) !== value;
}

function toCapitals(name: string): string {
  return name.replaceAll(/(?<=[a-z])(?=[A-Z])|[-.]/g, '_').toUpperCase();
}

function isWhollySecret(name: string, value: string): boolean {
  if (!MAY_BE_SECRET.test(name) || PATH.test(value)) return false;
  const words = toCapitals(name);
  if (ABOUT_SECRET.test(words)) return false;
  if (!namesSecretVariable(words) && !OTHER_SECRET.test(words)) return false;
  // `isSecret` does not know names such as `KEY`. Under those, any value but a number is judged like a password.
  return isSecret(words, value) || (isSecret('password', value) && !/^[-\d./:]*$/.test(value));
}

/** Returns false if the entry was seen before. */
function markSeen(...entry: readonly string[]): boolean {
  if (seenEntries.size >= ENTRIES_KEPT) seenEntries.clear();
  const key = entry.join('\0');
  if (seenEntries.has(key)) return false;
  seenEntries.add(key);
  return true;
}

function learnSetting(name: string, value: string, label: string): void {
  if (!markSeen(label, value)) return;
  if (NAMES_PUBLIC_VALUE.test(toCapitals(name))) keepVisible(value);
  // A JSON document is not hidden as a whole, because replacing it would break the JSON around it.
  if (isWhollySecret(name, value) && !/^\s*[[{]\s*"/.test(value)) {
    addSecret(value.trim(), name, label);
    // The header `Bearer secret` is often configured whole.
    addSecret(value.replace(/^(?:Bearer|Basic|Token) /i, '').trim(), name, label);
  }
  learnFromText(value, label);
  // Each line of a private key is a secret of its own, because logs are searched line by line.
  for (const [, key] of value.matchAll(PRIVATE_KEY))
    for (const line of key.split(/\s+|\\n/)) addSecret(line, name, label);
}

/** @param source the first part of the labels. The variables of the shell have none. */
export function learnVariables(
  variables: Readonly<Record<string, string | undefined>>,
  source?: string,
): void {
  for (const [name, value = ''] of Object.entries(variables))
    learnSetting(name, value, source === undefined ? name : `${source}.${name}`);
}

/** Learns the files such as `.env.test` in this directory, which a project's programs load by themselves. */
export function learnEnvFiles(directory: string): void {
  for (const name of attempt(() => readdirSync(directory)) ?? [])
    if (ENV_FILE.test(name)) learnVariables(parseEnv(salvageText(join(directory, name))));
}

/** Learns a file that the user has declared as a secret, whatever its name. */
export function learnSecretFile(name: string, text: string): void {
  learnSetting('password', text, `secrets.${name}`);
  learnSettings(text, SETTING, 'secrets');
}

/** Learns the secrets in a command line of the shell, and in the commands that it has as arguments. */
export function learnCommand(command: string): void {
  for (const pattern of [ASSIGNMENT, OPTION]) learnSettings(command, pattern, 'command');
  learnFromText(command, 'command');
}

interface Configuration {
  readonly args?: readonly string[] | undefined;
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** The content of each file, by its path. */
  readonly files?: Readonly<Record<string, unknown>> | undefined;
}

export function learnConfiguration({ args = [], env = {}, files = {} }: Configuration): void {
  learnVariables(env, 'env');
  for (const [at, word] of args.entries()) {
    const before = at === 0 ? '' : args[at - 1];
    const isOptionValue = /^--?[\w.-]+$/.test(before) && !word.startsWith('-');
    const option = isOptionValue ? before.replace(/^-+/, '') : 'word';
    learnSetting(option, word, `args.${option}`);
    for (const pattern of [ASSIGNMENT, OPTION]) learnSettings(word, pattern, 'args');
  }
  for (const [path, content] of Object.entries(files)) {
    const text = content instanceof Uint8Array ? Buffer.from(content).toString() : String(content);
    if (SCRIPT.test(path) || !markSeen(path, text)) continue;
    const name = basename(path).replace(/\.txt$/, '');
    // A file such as `admin-password` has nothing but its secret.
    learnSetting(/\s/.test(text.trim()) ? 'text' : name, text, `files.${name}`);
    learnSettings(text, SETTING, 'files');
    for (const [, password] of text.matchAll(IN_ACL)) addSecret(password, 'password', `files.${name}`);
  }
}

/** @param pattern has a group for the name, and then groups of which one has the value */
function learnSettings(text: string, pattern: RegExp, source: string): void {
  for (const [, name, ...values] of text.matchAll(pattern))
    learnSetting(name, values.join(''), `${source}.${name}`);
}
