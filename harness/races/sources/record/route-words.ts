/**
 * Tells the words that people write into a path, such as `sendOTP`, from generated ids and tokens, by their looks
 * alone. That is needed for ids that appear in no row and no response, such as a token of which only the hash is
 * stored.
 */
import { toRoute } from '../../../databases/route.ts';

// The parts of an identifier, in their order. Their lengths are limited, so that random letters rarely match.

/** Rules out `deadbeef` and `abc123`. */
const NOT_HEXADECIMAL = String.raw`(?![a-f\d]{4,}$)`;
/** The `3` in `3ds`, or the `v1` in `v1beta2`. */
const LEADING_DIGIT = String.raw`(?:v?\d(?=[a-z]))?`;
/** `send`, `User` or `API`. It may be missing only in an empty text. */
const FIRST_WORD = String.raw`(?:[A-Z]?[a-z]{2,20}|[A-Z]{2,5}|$)`;
/** A capitalised word, or a known word of two letters such as `By`. A digit or an acronym may precede it: `URLBy`. */
const FURTHER_WORD = String.raw`(?:\d?[A-Z]{0,5}(?:[A-Z][a-z]{2,15}|A[st]|By|I[dns]|M[ey]|O[fnr]|To|Up))`;
/** An acronym or a number: `OTP`, `2FA`, `IDs`, `256` or `V2`. */
const ENDING = String.raw`(?:\d?[A-Z]{2,5}s?|[A-Z]?\d{1,3})?`;
/** Matches `sendOTP`, `getURLById`, `sha256`, `3ds` and `v1beta2`, but not `17` or `clx3k9a0b0000`. */
const IDENTIFIER = new RegExp(
  `^${NOT_HEXADECIMAL}${LEADING_DIGIT}${FIRST_WORD}${FURTHER_WORD}{0,5}${ENDING}$`,
);
/** Joins identifiers in one part of a path, as in `user.getById` and `jobs:batchV2`. */
const SEPARATOR = /[-_.:$]/;

/** Whether the text consists of ordinary words, such as `orders` or `reset-password`. */
function isPlainWords(text: string): boolean {
  return toRoute(text) === text;
}

/** @param pathPart the text between two slashes of a path */
export function looksHandwritten(pathPart: string): boolean {
  return isPlainWords(pathPart) || pathPart.split(SEPARATOR).every((word) => IDENTIFIER.test(word));
}
