/** Phrases about requests for the sentences of findings. They quote error messages, so they hide secrets. */
import { printable } from '../../base/words.ts';
import type { RequestOutcome } from '../../history/external/races.ts';
import type { Observation } from '../observation/observation.ts';
import { redactMessage } from './redact.ts';

const UNICODE_LINE_BREAKS = /[\u2028\u2029]/g;
const OUTCOME_VERBS = { ok: 'succeeded', refused: 'was refused', failed: 'failed' };

export function toSingleLine(text: string): string {
  return printable(text).replaceAll(UNICODE_LINE_BREAKS, ' ');
}

export function describePair({ requests }: Observation): string {
  return `${requests[0]} and ${requests[1]} at once`;
}

/** Returns a phrase such as "succeeded" or "was refused (sold out)". */
export function describeOutcome({ type, message }: RequestOutcome): string {
  const verb = OUTCOME_VERBS[type];
  return message === undefined ? verb : `${verb} (${redactMessage(message)})`;
}
