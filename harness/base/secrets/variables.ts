/**
 * Tells which parts of an environment variable are secret. A shell has many variables whose names only mention a
 * secret, such as `TOKEN_TTL` and `SSH_KEY_FILE`. Their values are evidence, and stay visible.
 */
import { hidePasswords, isSecret, namesSecretVariable } from '../passwords.ts';

/** `BASIC_AUTH` and `SLACK_WEBHOOK_URL`. In data, these words name evidence. */
const OTHER_SECRET = /(?:^|_)(?:AUTH(?:ORIZATION)?|COOKIE|JWT|PAT|WEBHOOK(?:_URL)?)$/;
/** The last word of a variable that describes a secret, or of a key that only identifies something. */
const ABOUT_SECRET = new RegExp(
  '_(?:FILE|PATH|DIR|DIRECTORY|NAME|PREFIX|TYPE|ALGORITHM|HEADER|TTL|LENGTH|SIZE|COUNT|EXPIRY|EXPIRES_IN|MS)$|' +
    '(?:^|_)(?:PUBLIC|PRIMARY|CACHE|SORT|PARTITION|ROUTING)_KEY$|^PWD$',
);
/** A key in base64 may begin with a slash too, but has neither a dot nor a first folder in one case. */
const PATH = /^(?:[.~]{1,2}\/|\/(?:[a-z]+|[A-Z][a-z]+)\/|\/[^\s:]*\.\w+$)/;
/** `https://key@host`, as in the DSN of Sentry. Before a database's host, a single word is a user. */
const KEY_IN_URL = /\bhttps?:\/\/[^\s:/@]+@/;

/** Whether splitbrain hides the value of this environment variable, or a part of it such as the password of a URL. */
export function isSecretVariable(name: string, value: string): boolean {
  return isWhollySecret(name, value) || KEY_IN_URL.test(value) || hidePasswords(value) !== value;
}

function isWhollySecret(name: string, value: string): boolean {
  const words = name.replaceAll(/(?<=[a-z])(?=[A-Z])|[-.]/g, '_').toUpperCase();
  if (ABOUT_SECRET.test(words) || PATH.test(value)) return false;
  if (!namesSecretVariable(words) && !OTHER_SECRET.test(words)) return false;
  // Under a name such as `KEY`, a number is evidence, as it is under `TOKEN`.
  return isSecret(words, value) || isSecret('token', value);
}
