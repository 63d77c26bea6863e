/**
 * Puts into words which writes culprits.ts blames for a violated invariant, and how certain that is. For example: "The
 * violation's values were written to stock by the operations shown. They raced."
 */
import { formatList, plural } from '../../../base/words.ts';
import type { Access } from './accesses.ts';

/** The report's table has a column for each sender. More columns do not fit. */
const SENDERS_MAX = 6;

export interface Culprits {
  /** The writes to show, in the order of their commits. */
  readonly writes: readonly Access[];
  /** The write that is most likely wrong. */
  readonly decisive: Access;
  /** Sentences that say who has written the offending row, and why those writes are blamed. */
  readonly explanation: string;
  /** What a reader who sees only the requests would miss: background writers and guesses. Empty if nothing. */
  readonly remark: string;
}

export interface Blame {
  /** The most important write first. A write may occur twice. */
  readonly blamed: readonly Access[];
  /** A sentence that says what sets these writes apart. Absent if they are only the last writes. */
  readonly reason?: string;
}

/** Keeps the writes of the most important senders. `mentionRow` says whether they mention the offending row. */
export function describeCulprits(
  { blamed, reason }: Blame,
  { mentionRow }: { readonly mentionRow: boolean },
): Culprits {
  const senders = [...new Set(blamed.map(({ sender }) => sender))];
  const shownSenders = senders.slice(0, SENDERS_MAX);
  const omittedSenderCount = senders.length - shownSenders.length;
  const writes = [...new Set(blamed)]
    .filter(({ sender }) => shownSenders.includes(sender))
    .sort((a, b) => a.commitNs - b.commitNs);
  const writers = formatList([...new Set(writes.map(describeWriter))]);
  const tables = formatList([...new Set(writes.map(({ table }) => table))]);

  const findings = [
    mentionRow
      ? `The violation's values were written to ${tables} by ${writers}.`
      : `No write mentions the violation's values. Since the invariant last held, ${writers} wrote to ${tables}.`,
  ];
  if (reason !== undefined) findings.push(reason);
  if (omittedSenderCount > 0)
    findings.push(`The same holds for ${plural(omittedSenderCount, 'more writer')}.`);

  const caveats: string[] = [];
  const isChosenOnlyByTime = reason === undefined && !mentionRow;
  if (isChosenOnlyByTime && senders.length > 1)
    caveats.push('These are only the last writers, and so a guess.');
  if (writes.some(({ statement }) => statement.isGuess))
    caveats.push('Which request sent which statement is a guess.');

  const hasBackgroundWriter = writes.some(({ sender }) => sender.call === undefined);
  const remarks = hasBackgroundWriter ? [`Written by ${writers}.`, ...caveats] : caveats;
  return {
    writes,
    decisive: blamed[0],
    explanation: [...findings, ...caveats].join(' '),
    remark: remarks.join(' '),
  };
}

function describeWriter({ statement: { operation, isGuess, from } }: Access): string {
  if (operation !== undefined) return 'the operations shown';
  return isGuess ? `background work or an unknown request on ${from}` : `background work on ${from}`;
}
