/** The words for a suite's verdict that the terminal, the page, Markdown and JUnit share. */
import type { EntryVerdict, GateFinding } from '../../harness/suite/gate.ts';
import { capitalized, formatList, plural } from '../../harness/base/words.ts';
import { describeFollowers, describeNeeds } from '../findings/finding.ts';
import { describeLeaderChanges } from '../words.ts';
import { targetLabel } from './suite.ts';

/** `likes: linearizable: stale read, in 37 runs`. */
export function findingTitle({ targetName, variant, failure, name = failure, runs }: GateFinding): string {
  return `${targetLabel(targetName, variant)}: ${name}, in ${plural(runs, 'run')}`;
}

/** The lines of a finding that may be wrapped: all but its paths and its command. */
export function findingLines(finding: GateFinding): string[] {
  const { sentence, also, note, shrunk, seed, isRaces, faults } = finding;
  const sizes = Object.entries(shrunk ?? {}).map(([what, count]) => plural(count, what.slice(0, -1)));
  return [
    isRaces
      ? sentence
      : `${sentence} Seed ${seed}${sizes.length === 0 ? '' : `, shrunk to ${sizes.join(', ')}`}.`,
    ...describeFollowers(finding),
    ...(faults === undefined ? [] : [`${capitalized(describeNeeds(faults))}.`]),
    ...(also.length === 0 ? [] : [`The same runs also show: ${also.join('; ')}.`]),
    ...(note === '' ? [] : [note]),
  ];
}

/** The reason for the entry's state, with what it had no time for, its untested claims and its notes. */
export function entryWords(entry: EntryVerdict): string {
  const { words, leaderChanges, untested, runs, unreachedFaults, notes = [] } = entry;
  return [
    words,
    ...describeLeaderChanges(leaderChanges).map((changes) => `${capitalized(changes)}.`),
    ...(runs.noTime === 0 ? [] : [`The time budget was too short for ${plural(runs.noTime, 'run')}.`]),
    ...(unreachedFaults === undefined ? [] : [`Faults not reached: ${formatList(unreachedFaults)}.`]),
    ...(untested.length === 0 ? [] : [`Not tested: ${untested.map((claim) => `"${claim}"`).join(', ')}.`]),
    ...notes,
  ].join(' ');
}
