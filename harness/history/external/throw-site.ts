/** Tells uncaught errors apart. Unrelated bugs often throw the same message, so a name has the place as well. */
import { basename } from 'node:path';
import { framesIn, isOfHarness } from '../../base/stack.ts';
import { messageTemplate } from '../failure-name.ts';
import { THROWN_IN } from '../../findings/key.ts';
import type { Uncaught } from './background.ts';

/** The origin of an uncaught error: its message, and the function and file that threw it. */
export function describeThrow({ message, stack }: Uncaught): string {
  const frame = framesIn(stack).find((candidate) => !isOfHarness(candidate));
  if (frame === undefined) return messageTemplate(message);
  // V8 calls an anonymous callback after the field that holds it, such as `_onTimeout`, which differs by runtime.
  const name = /^(?:new |\S*\.)?(?!_on)([\w$#]+)(?: \[as .*)?$/.exec(frame.function)?.[1];
  return `${messageTemplate(message)}${THROWN_IN}${name ? `${name} of ` : ''}${basename(frame.file)}`;
}
