/** Finds the secrets in what passes by, such as a request or a line of a log, and gives them to the registry. */
import { attempt, tryParseJson } from '../attempt.ts';
import {
  decodeLogin,
  hidePasswords,
  holdsSecret,
  isSecret,
  listCredentials,
  mapScalars,
  mayNameSecret,
  namesPassword,
  namesSecretHeader,
} from '../passwords.ts';
import { addSecret, isWords, resemblesApiKey } from './registry.ts';

/** In a query, `key` may also name the key of a store. Few of those have a long word of letters and digits. */
const IN_QUERY = /[?&](?:key|sig|signature|auth|jwt)=([\w.~%+/-]{12,}=*)/gi;
/** `must have 8 characters` is a message about a password, and `readToken(request)` is code. */
const PROSE_OR_CODE = /\b(?:must|should|is|not|too|least) |^[\w.]+\(|^\$\{/i;
/** Clients send the same few headers again and again. */
const HEADERS_KEPT = 1000;
/** A login is short, and searching every page would slow the clients down. */
const BODY_LENGTH_MAX = 4096;

const knownHeaders = new Set<string>();

/**
 * Learns a value that stands under this name.
 *
 * @param label where the user has configured the value
 */
export function learnNamed(value: string, name: string, label?: string): void {
  if (!holdsSecret(name) || !isSecret(name, value) || PROSE_OR_CODE.test(value) || value.endsWith('…'))
    return;
  // Plain words under a name such as `token` are a status, as in `token: 'invalid_signature'`.
  if (isWords(value) && !namesPassword(name)) return;
  addSecret(value, name, label);
}

export function learnFromText(text: string, label?: string): void {
  if (mayNameSecret(text)) for (const [name, value] of listNamedSecrets(text)) learnNamed(value, name, label);
}

/** The names and values of the secrets that a text names. A value that may be escaped comes after its plain form. */
export function listNamedSecrets(text: string): (readonly [name: string, value: string])[] {
  const secrets: (readonly [string, string])[] = [];
  const add = (found: string, name: string): string => {
    // A pattern may have taken the punctuation after the value.
    const value = found.replace(/[,.)\]}]+$/, '');
    for (const form of [...listDecodedForms(value), value]) secrets.push([name, form]);
    return found;
  };
  hidePasswords(text, add);
  for (const key of listQueryKeys(text)) add(key, 'token');
  return secrets;
}

export function listQueryKeys(text: string): string[] {
  return [...text.matchAll(IN_QUERY)].map(([, value]) => value).filter(resemblesApiKey);
}

/** What the value is if it was escaped for a URL or for JSON, or the password if it is a Basic login. */
function listDecodedForms(value: string): string[] {
  const inUrl = value.includes('%') ? attempt(() => decodeURIComponent(value)) : undefined;
  const inJson = value.includes('\\') ? (tryParseJson(`"${value}"`) as string | undefined) : undefined;
  const password = /^[A-Za-z\d+/]{8,}={0,2}$/.test(value)
    ? decodeLogin(value)?.replace(/^.*?:/, '')
    : undefined;
  return [inUrl, inJson, password].filter((decoded) => decoded !== undefined);
}

export function learnFromData(data: unknown): void {
  mapScalars(data, '', (scalar, name) => {
    if (typeof scalar !== 'string') return scalar;
    // Within `credentials`, the field `user` is evidence. Only a random word is worth hiding everywhere.
    if (name !== '') learnNamed(scalar, resemblesApiKey(scalar) ? name.split(' ', 1)[0] : name);
    learnFromText(scalar);
    return scalar;
  });
}

export function learnFromMessage(headers: Readonly<Record<string, unknown>>, body: unknown): void {
  for (const name in headers)
    if (namesSecretHeader(name))
      for (const value of [headers[name]].flat()) learnFromHeader(name, String(value));
  if (typeof body === 'string' && body.length <= BODY_LENGTH_MAX) learnFromText(body);
}

export function learnFromHeader(name: string, value: string): void {
  if (knownHeaders.has(value)) return;
  const lowerName = name.toLowerCase();
  const credentials = listCredentials(
    lowerName === 'set-cookie' ? ['cookie', value.split(';', 1)[0]] : [lowerName, value],
  );
  if (credentials.length === 0) return;
  if (knownHeaders.size >= HEADERS_KEPT) knownHeaders.clear();
  knownHeaders.add(value);
  for (const credential of credentials) learnCredential(credential);
}

/** Learns a value that is known to be a token or a cookie, whatever it looks like. */
export function learnCredential(value: string): void {
  for (const decoded of [...listDecodedForms(value), value]) addSecret(decoded, '');
}
