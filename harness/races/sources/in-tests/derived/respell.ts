/**
 * Makes a recorded request count as a new one, by changing the values that must be unique: creating ann@example.org
 * twice only hits a unique index, but creating bnn@example.org can race with the original. Letters and digits are
 * shifted within their alphabets ("respelled"), so an email address or a UUID remains valid.
 */
import { findIdempotencyKey } from '../../../../external/mocks/log.ts';
import type { SentRequest } from '../../record/exchange.ts';
import { IDENTIFYING_FIELD } from '../../record/known-values.ts';
import type { Sample } from './sample.ts';
import { type Slot, listSlots, rewriteSlots } from './slots.ts';

/** The shift for a single new copy of a request. Any number above `NUMBERED_COPIES_MAX` would do. */
const DEFAULT_SHIFT = 97;
/** A caller that needs many different copies uses the shifts from 1 to this number, which avoid `DEFAULT_SHIFT`. */
export const NUMBERED_COPIES_MAX = 25;
/** A character stays in its alphabet. So no number gets a leading 0, and hexadecimal stays hexadecimal. */
const ALPHABETS = ['123456789', '0', 'abcdef', 'ABCDEF', 'ghijklmnopqrstuvwxyz', 'GHIJKLMNOPQRSTUVWXYZ'];

/**
 * Respells the identifying values, such as an email address or a slug, that the request introduces. A value that the
 * request has looked up in the database refers to an existing row, and stays as it is.
 */
export function withNewNames({ recorded, idSlots }: Sample, shift = DEFAULT_SHIFT): SentRequest {
  const lookedUpValues = new Set(idSlots.map(({ value }) => value));
  const isNewName = ({ label, value }: Slot): boolean =>
    IDENTIFYING_FIELD.test(label) && !lookedUpValues.has(value);
  const nameSlots = listSlots(recorded.request).filter(isNewName);
  const names = new Set(nameSlots.map(({ value }) => value));
  const request = rewriteSlots(recorded.request, ({ value }) =>
    names.has(value) ? respell(value, shift) : value,
  );
  return withNewIdempotencyKey(request, shift);
}

/** An application treats two requests with the same idempotency key as one operation, so they would not compete. */
export function withNewIdempotencyKey(request: SentRequest, shift = DEFAULT_SHIFT): SentRequest {
  const key = findIdempotencyKey(request.headers);
  const headers = Object.entries(request.headers).map(
    ([name, value]) => [name, value === key ? respell(value, shift) : value] as const,
  );
  return { ...request, headers: Object.fromEntries(headers) };
}

/**
 * Moves characters forwards in their alphabets. The shift is split into one step for each character, like a number into
 * its digits, so that large shifts do not repeat small ones. For example, the alphabet `abcdef` has 6 letters, and
 * 8 = 2 + 1 * 6. So a shift of 8 moves the first letter of `aaa` by 2 and the second letter by 1, which gives `cba`.
 */
function respell(text: string, shift: number): string {
  let remainingShift = shift;
  let respelled = '';
  for (const character of text) {
    const alphabet = ALPHABETS.find((letters) => letters.includes(character));
    if (alphabet === undefined) {
      respelled += character;
      continue;
    }
    const step = remainingShift % alphabet.length;
    remainingShift = Math.floor(remainingShift / alphabet.length);
    respelled += alphabet[(alphabet.indexOf(character) + step) % alphabet.length];
  }
  return respelled;
}
