/** What a single statement tells about a worker that looks for jobs. Both the proxy and the search need that. */
import type { TracedStatement, Wire } from '../../cluster/application.ts';
import { PROTOCOLS } from '../databases/protocols.ts';

/** An idle worker stays in one of these for as long as it likes. */
const BLOCKING = /^(?:B[LRZ]M?(?:POP|MOVE)|XREAD.* BLOCK )/i;
const TAKING = /\bskip\s+locked\b|^(?:[LRZ]M?POP|LMOVE)/i;

export const isBlocking = ({ text }: Pick<TracedStatement, 'text'>): boolean => BLOCKING.test(text);

/** Whether the statement is of a kind that only serves to take work from a queue. */
export const takesWork = (source: string): boolean => TAKING.test(source);

/** For outcomes such as `UPDATE 0`, `nil`, and the zeros or the empty list of a script. */
export function foundNothing(outcome: string): boolean {
  return /^$|\b(?:0|nil)\b/.test(outcome) && !/[1-9]|^error/.test(outcome);
}

export const withoutIds = (text: string): string =>
  text.replaceAll(/[\w-]+/g, (word) => (/\d/.test(word) ? '*' : word));

/** The same for each repetition of a poll. The template of a plain command or a call lacks its key or path. */
export function namePoll(wire: Wire, { template, text }: Pick<TracedStatement, 'template' | 'text'>): string {
  if (PROTOCOLS[wire].isSql || template.startsWith('EVALSHA')) return template;
  return withoutIds(text.split(' ', 2).join(' '));
}
