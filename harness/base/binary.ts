/** Tells text from binary data, for the values and bodies that evidence shows. */
import { isUtf8 } from 'node:buffer';
import { StringDecoder } from 'node:string_decoder';

// oxlint-disable-next-line no-control-regex -- a property escape is several times slower
const CONTROL = /[\0-\x08\x0E-\x1F\x7F-\x9F]/;

/** Undefined for binary data. With `isCut`, the bytes may end inside a character, which is left out. */
export function decodeIfText(bytes: Buffer, isCut: boolean): string | undefined {
  const text = isCut ? new StringDecoder().write(bytes) : bytes.toString();
  const whole = isCut ? bytes.subarray(0, Buffer.byteLength(text)) : bytes;
  return isUtf8(whole) && !CONTROL.test(text) ? text : undefined;
}
