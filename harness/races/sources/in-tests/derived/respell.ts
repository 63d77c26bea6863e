/**
 * Makes a recorded request count as a new one, by changing the values that must be unique. Sending "create the user
 * ann@example.org" twice only hits a unique index, but "create bnn@example.org" can race with the original.
 *
 * A value is *respelled*: its letters and digits are shifted, while its length and the kind of each character stay the
 * same. So an email address or a UUID remains valid. Different shifts give different values, unless the value is short.
 */
import { findIdempotencyKey } from '../../../../external/mocks/log.ts';
import type { SentRequest } from '../../record/exchange.ts';
import { ID_FIELD } from '../../record/requests.ts';
import type { Sample } from './sample.ts';
import { type Slot, listSlots, rewriteSlots } from './slots.ts';

/** attempt.ts uses the shifts from 1 to 25 to repeat a request, so the default must be some larger number. */
const DEFAULT_SHIFT = 97;
/** A character stays in its alphabet. So no number gets a leading 0, and hexadecimal stays hexadecimal. */
const ALPHABETS = ['123456789', '0', 'abcdef', 'ABCDEF', 'ghijklmnopqrstuvwxyz', 'GHIJKLMNOPQRSTUVWXYZ'];

/** Respells the names that the request creates, such as a slug, but not the ids that it looks up. */
export function withNewNames({ recorded, idSlots }: Sample, shift = DEFAULT_SHIFT): SentRequest {
  const lookedUpValues = new Set(idSlots.map(({ value }) => value));
  const isNewName = ({ label, value }: Slot): boolean => ID_FIELD.test(label) && !lookedUpValues.has(value);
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

/** The first character takes as much of the shift as its alphabet can express, and passes the quotient on. */
function respell(text: string, shift: number): string {
  let remainingShift = shift;
  return text.replaceAll(/[a-zA-Z\d]/g, (character) => {
    const alphabet = ALPHABETS.find((letters) => letters.includes(character)) as string;
    const shifted = alphabet[(alphabet.indexOf(character) + remainingShift) % alphabet.length];
    remainingShift = Math.floor(remainingShift / alphabet.length);
    return shifted;
  });
}
