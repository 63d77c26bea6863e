/**
 * The secret values that this process knows, and the *placeholder* that stands for each, such as `hidden(API_KEY)`.
 * README.md explains how values get here.
 *
 * A value that is replaced everywhere must not occur by chance, so the registry takes only *distinctive* values. It
 * may hold a token for each request of a long run. So it finds values through a hash of their first characters, and a
 * search costs the same for any number of them.
 */
import type * as Crypto from 'node:crypto';
import { getOrInsert } from '../collections.ts';
import { PLACEHOLDER } from '../passwords.ts';

export interface Secret {
  readonly value: string;
  /** The name beside which the value was found. Empty for the token of a header. */
  name: string;
  /** Where the user has configured it, such as `API_KEY` or `env.API_KEY`. Undefined if it was only seen in passing. */
  label: string | undefined;
  /** Stands in for the label, once a text has had the value. */
  digest?: string;
  /** Who first had the value in a history, if it has no label (operations.ts). */
  origin?: 'workload' | 'constant' | 'system' | undefined;
  /** Whether a whole history has confirmed the origin. */
  isSettled?: boolean;
}

interface Form {
  readonly secret: Secret;
  readonly encoding: string;
}

type Match = Form & { readonly length: number };

export const LENGTH_MIN = 6;
/** Shorter words may be `postgres` or `development`. A shorter secret is also not looked for within a longer word. */
const WORD_LENGTH_MIN = 12;
const WORDS = /^(?:.?[a-z_ .-]+|[A-Z_ .-]+)$/;
/** Numbers, times and addresses. */
const NUMERIC = /^[^a-zA-Z]*(?:T[\d:.+-]+Z?)?$/;
const RANDOM_WORD = /(?=[a-zA-Z]*\d)(?=\d*[a-zA-Z])[a-zA-Z\d]{10}/;
/** Limits the memory of a long search. Beyond it, the older half of the values without a label is forgotten. */
const SECRETS_MAX = 200_000;
/** The bits that each character adds to the rolling hash, which covers the last `LENGTH_MIN` characters. */
const HASH_BITS = 3;
const HASH_MASK = (1 << (LENGTH_MIN * HASH_BITS)) - 1;
/** A target may make up a password for each start. */
const LABEL_USES_MAX = 100;
const DIGEST_LENGTH = 10;
const LETTERS = 26;

/** Loading node:crypto at once would take a tenth of the time of a short `splitbrain check`. */
const loadCrypto = (): typeof Crypto => process.getBuiltinModule('node:crypto');

const escapeJson = (text: string): string => JSON.stringify(text).slice(1, -1);

/** The base64 characters that depend on this text alone, when it starts `offset` bytes into a group of three. */
function encodeBase64(text: string, offset: number): string {
  const bytes = Buffer.from(' '.repeat(offset) + text);
  return bytes.toString('base64').slice(Math.ceil((offset * 4) / 3), Math.floor((bytes.length * 4) / 3));
}

const ENCODINGS: Readonly<Record<string, ((text: string) => string) | undefined>> = {
  '': (text) => text,
  json: escapeJson,
  json2: (text) => escapeJson(escapeJson(text)),
  url: (text) => encodeURIComponent(text.toWellFormed()),
  form: (text) => new URLSearchParams({ '': text }).toString().slice(1),
  base64: (text) => encodeBase64(text, 0),
  base64b: (text) => encodeBase64(text, 1),
  base64c: (text) => encodeBase64(text, 2),
};

const secrets = new Map<string, Secret>();
const byLabel = new Map<string, Secret>();
/** Lets a command restore the placeholders that it has written itself, as when it shrinks a run. */
const byDigest = new Map<string, Secret>();
const forms = new Map<string, Form>();
/** By their first characters: the texts in `forms`, and their distinct lengths, the longest first. */
const formsByPrefix = new Map<string, { readonly texts: string[]; readonly lengths: number[] }>();
/** 1 at the hash of each key of `formsByPrefix`, so that most positions in a text need no lookup. */
const prefixHashes = new Uint8Array(HASH_MASK + 1);
const visibleTexts = new Set<string>();
let revision = 0;

/** Grows whenever a text that was hidden earlier might now be hidden differently. */
export function readRevision(): number {
  return revision;
}

/**
 * Returns the key of the placeholders' digests. No file gets it, so a placeholder cannot confirm a guess. The
 * processes that start from now on inherit it, and so agree on the placeholders.
 */
export function shareDigestKey(): string {
  return (process.env['SPLITBRAIN_PLACEHOLDER_KEY'] ??= loadCrypto().randomBytes(16).toString('hex'));
}

export function isDistinctive(value: string): boolean {
  if (value.length < LENGTH_MIN || NUMERIC.test(value) || value.search(PLACEHOLDER) >= 0) return false;
  return value.length >= WORD_LENGTH_MIN || !WORDS.test(value);
}

export function resemblesApiKey(value: string): boolean {
  return RANDOM_WORD.test(value);
}

export function isWords(value: string): boolean {
  return WORDS.test(value);
}

/** Exempts a user name or a key from hiding, even if the same text is also a password. */
export function keepVisible(text: string): void {
  if (visibleTexts.size > SECRETS_MAX) visibleTexts.clear();
  visibleTexts.add(text);
}

/** Adds the value if it is distinctive. Further values with the same label get `.2`, `.3` and so on after it. */
export function addSecret(value: string, name: string, label?: string): void {
  let secret = forms.get(value)?.secret;
  if (secret === undefined) {
    if (!isDistinctive(value)) return;
    if (secrets.size >= SECRETS_MAX) forgetOlderHalf();
    secret = { value, name, label: undefined };
    addToIndex(secret);
    revision++;
  }
  secret.name ||= name;
  if (label === undefined || secret.label !== undefined) return;
  const baseLabel = label.replaceAll(/[^\w.-]/g, '_');
  for (let count = 1; secret.label === undefined && count <= LABEL_USES_MAX; count++) {
    const numbered = count === 1 ? baseLabel : `${baseLabel}.${count}`;
    if (byLabel.has(numbered)) continue;
    secret.label = numbered;
    byLabel.set(numbered, secret);
  }
  setOrigin(secret, undefined);
}

export function setOrigin(secret: Secret, origin: Secret['origin']): void {
  if (secret.origin !== origin) revision++;
  secret.origin = origin;
}

export function findByLabel(label: string): string | undefined {
  return (byLabel.get(label) ?? byDigest.get(label))?.value;
}

/** Undefined for an encoding that cannot be repeated. */
export function encode(value: string, encoding: string): string | undefined {
  return ENCODINGS[encoding]?.(value);
}

/** The texts that give away a secret which the user has configured. */
export function listConfiguredTexts(): string[] {
  return [...byLabel.values()].flatMap(({ value }) =>
    visibleTexts.has(value) ? [] : [...new Set([value, escapeJson(value)])],
  );
}

function addToIndex(secret: Secret): void {
  secrets.set(secret.value, secret);
  for (const encoding in ENCODINGS) {
    const text = encode(secret.value, encoding) ?? '';
    if (text.length < LENGTH_MIN || forms.has(text)) continue;
    forms.set(text, { secret, encoding });
    const { texts, lengths } = getOrInsert(formsByPrefix, text.slice(0, LENGTH_MIN), () => ({
      texts: [],
      lengths: [],
    }));
    texts.push(text);
    if (!lengths.includes(text.length)) {
      lengths.push(text.length);
      lengths.sort((a, b) => b - a);
    }
    let hash = 0;
    for (let at = 0; at < LENGTH_MIN; at++) hash = addToHash(hash, text.charCodeAt(at));
    prefixHashes[hash] = 1;
  }
}

function addToHash(hash: number, code: number): number {
  return ((hash << HASH_BITS) ^ code) & HASH_MASK;
}

function forgetOlderHalf(): void {
  const kept = [...secrets.values()].filter(({ label }, at) => label !== undefined || at >= SECRETS_MAX / 2);
  for (const map of [secrets, byDigest, forms, formsByPrefix]) map.clear();
  prefixHashes.fill(0);
  for (const secret of kept) addToIndex(secret);
}

/**
 * Replaces each known secret by its placeholder, and also the beginning of one at which a text was cut.
 *
 * @param hides decides for each secret in the text whether it is replaced
 */
export function replaceKnown(text: string, hides: (secret: Secret) => boolean): string {
  if (text.length < LENGTH_MIN) return text;
  let shown = '';
  let copied = 0;
  let hash = 0;
  for (let at = 0; at < text.length; at++) {
    hash = addToHash(hash, text.charCodeAt(at));
    if (prefixHashes[hash] === 0) continue;
    const start = at + 1 - LENGTH_MIN;
    const found = start < copied ? undefined : findAt(text, start);
    if (found === undefined || visibleTexts.has(found.secret.value) || !hides(found.secret)) continue;
    shown += text.slice(copied, start) + formatPlaceholder(found);
    copied = start + found.length;
  }
  return copied === 0 ? text : shown + text.slice(copied);
}

function findAt(text: string, start: number): Match | undefined {
  const candidates = formsByPrefix.get(text.slice(start, start + LENGTH_MIN));
  if (candidates === undefined) return undefined;
  for (const length of candidates.lengths) {
    const form = start + length > text.length ? undefined : forms.get(text.slice(start, start + length));
    if (form === undefined) continue;
    const mayBeWithinWord = length >= WORD_LENGTH_MIN || form.encoding.startsWith('base64');
    if (mayBeWithinWord || isWholeWord(text, start, start + length)) return { ...form, length };
  }
  return findCutSecret(text.slice(start, start + candidates.lengths[0]), candidates.texts);
}

/** Finds a secret whose beginning `rest` has, up to an ellipsis, a quote or its end. */
function findCutSecret(rest: string, texts: readonly string[]): Match | undefined {
  const beginning = rest.slice(0, rest.search(/…|\\?"|$/));
  // Without the dots, only a random word shows that the text was cut, and is not another value that begins alike.
  const isCut = rest[beginning.length] === '…' ? isDistinctive(beginning) : resemblesApiKey(beginning);
  if (!isCut) return undefined;
  const form = forms.get(texts.find((whole) => whole.startsWith(beginning)) ?? '');
  return form && { secret: form.secret, encoding: 'cut', length: beginning.length };
}

/** An escape, such as `\n`, `%20` or that of a colour, ends a word too. */
function isWholeWord(text: string, start: number, end: number): boolean {
  const before = text.slice(Math.max(0, start - 8), start);
  return /(?:^|[^a-z\d]|\\[a-z]|%[\da-f]{2}|\[[\d;]*m)$/i.test(before) && !/[a-z\d]/i.test(text.charAt(end));
}

function formatPlaceholder({ secret, encoding }: Form): string {
  const name = secret.label ?? (secret.digest ??= computeDigest(secret));
  return encoding === '' ? `hidden(${name})` : `hidden-${encoding}(${name})`;
}

/** It has only letters, so that it stays whole where a checker drops the numbers of a message. */
function computeDigest(secret: Secret): string {
  const bytes = loadCrypto()
    .createHmac('sha256', shareDigestKey())
    .update(secret.value)
    .digest()
    .subarray(0, DIGEST_LENGTH);
  const digest = String.fromCharCode(...bytes.map((byte) => 'a'.charCodeAt(0) + (byte % LETTERS)));
  byDigest.set(digest, secret);
  return digest;
}
