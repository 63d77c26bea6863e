/** The words for a suite's verdict that the terminal, the page, Markdown and JUnit share. */
import { findRunTraits } from '../../harness/history/external/run-traits.ts';
import type { EntryVerdict, GateFinding } from '../../harness/suite/gate.ts';
import { capitalized, formatList, plural } from '../../harness/base/words.ts';
import { compact } from '../compact.ts';
import { describeFollowers, describeNeeds } from '../findings/finding.ts';
import { describeLeaderChanges, quoteClaims } from '../words.ts';
import { describeShrunk, targetLabel } from './suite.ts';

/** `likes: linearizable: stale read, in 37 runs`. */
export function findingTitle({ targetName, variant, failure, name = failure, runs }: GateFinding): string {
  return `${targetLabel(targetName, variant)}: ${name}, in ${plural(runs, 'run')}`;
}

/** The lines of a finding that may be wrapped: all but its paths and its command. */
export function findingLines(finding: GateFinding): string[] {
  const { claim, sentence, cause = [], also, note, shares = [], seed, faults } = finding;
  const shrunk = describeShrunk(finding);
  // The cause of a shrunk run begins with its size.
  const size = shrunk === undefined || cause.length > 0 ? '' : `, shrunk to ${shrunk}`;
  return compact([
    claim,
    sentence,
    findRunTraits(finding).hasClients && [`Seed ${seed}${size}.`, ...cause].join(' '),
    ...describeFollowers(finding),
    faults && `${capitalized(describeNeeds(faults))}.`,
    also.length > 0 && `The same runs also show: ${also.join('; ')}.`,
    note !== '' && note,
    ...shares,
  ]);
}

export function entryWords(entry: EntryVerdict): string {
  return [entry.words, ...listEntryRemarks(entry)].join(' ');
}

export function listEntryRemarks(entry: EntryVerdict): string[] {
  const { leaderChanges, untested, runs, unreachedFaults, notes = [] } = entry;
  return compact([
    ...describeLeaderChanges(leaderChanges).map((changes) => `${capitalized(changes)}.`),
    runs.noTime > 0 && `The time budget was too short for ${plural(runs.noTime, 'run')}.`,
    unreachedFaults && `Faults not reached: ${formatList(unreachedFaults)}.`,
    untested.length > 0 && `Not tested: ${quoteClaims(untested)}.`,
    ...notes,
  ]);
}
