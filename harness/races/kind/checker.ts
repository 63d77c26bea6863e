/**
 * The verdict of `splitbrain races`. The search has compared the data already, and has left its report in the history.
 * A finding fails the run. Otherwise, the run passes only if the search has tried something, and nothing is unknown.
 */
import { capitalized, formatCount, plural } from '../../base/words.ts';
import type { Checker, Problem, Verdict } from '../../history/checker.ts';
import { SERVICES, type ServiceUse, backgroundEntries } from '../../history/external/background.ts';
import {
  type Race,
  type RaceEntry,
  countSchedules,
  findPlace,
  findRaceEntry,
  groupRaces,
  listExcused,
  listFurtherFaults,
  RACES,
} from '../../history/external/races.ts';
import { formatName } from '../../history/findings/key.ts';
import type { History } from '../../history/operation.ts';

const withFullStop = (sentence: string): string => sentence.replace(/(?<![.!?])$/, '.');

/** Fails if a search for races has a finding. It applies only to the run of such a search. */
export const races: Checker = {
  name: RACES,
  prefixClosed: true,
  applies: (history) => findRaceEntry(history) !== undefined,
  check(history) {
    const entry = findRaceEntry(history);
    return entry === undefined ? withhold(['The search for races left no report.']) : judge(entry, history);
  },
};

function judge(entry: RaceEntry, history: History): Verdict {
  const groups = groupRaces(entry);
  // Each is a problem of its own, also if it follows from another, because each needs its own excuse.
  const failing = groups.flat().filter(({ fails }) => fails);
  const reasons = listUnknownReasons(entry, history);
  const notes = [...groups.flatMap(describeWarnings), ...entry.notes];
  if (failing.length > 0) {
    const others = groups.filter(([{ fails }]) => fails).length - 1;
    const more = others === 0 ? '' : ` The search has ${plural(others, 'more finding')}.`;
    const summary = withFullStop(failing[0].sentence) + more;
    return { valid: false, summary, problems: failing.map(explain), notes: [...reasons, ...notes] };
  }
  if (reasons.length > 0) return { ...withhold(reasons), notes };
  const judged = entry.pairs.length + entry.breaks;
  // A shard that has got nothing passes, or a suite with few pairs could not.
  const examined = judged > 0 && { examined: { judged, what: 'pairs and broken connections' } };
  return { valid: true, summary: describeCoverage(entry), problems: [], notes, ...examined };
}

/** One note for the warnings of a cause. */
function describeWarnings(group: readonly Race[]): string[] {
  const told = group
    .filter(({ fails }) => !fails)
    .map(({ sentence, key }) => `${withFullStop(sentence)} (${formatName(key)})`);
  const lead = group[0].fails ? `Warning with the cause of "${formatName(group[0].key)}"` : 'Warning';
  return told.length === 0 ? [] : [`${lead}: ${told.join(' Also: ')}`];
}

function explain({ kind, origin, sentence, remedy, statements }: Race): Problem {
  const place = findPlace({ statements });
  return {
    title: origin === '' ? capitalized(kind) : `${capitalized(kind)}: ${origin}`,
    kind,
    origin,
    sentence: withFullStop(sentence),
    explanation: remedy,
    ...(place && { place }),
  };
}

function withhold(reasons: readonly string[]): Verdict {
  const more = reasons.length === 1 ? '' : ` The search has ${plural(reasons.length - 1, 'more gap')}.`;
  const title = 'The search is incomplete';
  const problems = reasons.map((sentence) => ({ title, sentence, explanation: sentence }));
  return { valid: 'unknown', summary: reasons[0] + more, problems };
}

/** Why the search is incomplete. If it gives no reason, any other reason why its report proves nothing. */
function listUnknownReasons(entry: RaceEntry, history: History): string[] {
  const { doubts: reasons, pairs, breaks, findings, only, part } = entry;
  if (reasons.length > 0) return reasons.map(({ sentence }) => withFullStop(sentence));
  const open = pairs.find(
    ({ state }) => state === 'unknown' || (state === 'failed' && findings.length === 0),
  );
  if (open !== undefined) return [`The pair ${open.requests.join(' and ')} has no verdict.`];
  if (findings.length > 0) return [];
  const isShard = part !== undefined && part.count > 1;
  if (pairs.length + breaks + countSchedules(entry) === 0)
    return isShard ? [] : ['No pair of requests was tried. The search needs a request that writes.'];
  const services = backgroundEntries<ServiceUse>(history, SERVICES).at(0)?.value ?? {};
  if (!Object.values(services).includes(true))
    return ['No instance connected to a service. Make the application use the addresses that it is given.'];
  if (countSchedules(entry) + breaks === 0 && !isShard && only === undefined)
    return ['No request was ever held, so nothing was tested. The search needs a request that writes.'];
  return [];
}

function describeCoverage(entry: RaceEntry): string {
  const { pairs, breaks, noise, ignored = [] } = entry;
  const further = listFurtherFaults(entry);
  const excused = listExcused(entry);
  const independent = pairs.filter(({ state }) => state === 'independent').length;
  return (
    `Tried ${plural(pairs.length, 'pair')} of requests (${formatCount(independent)} independent) in ` +
    `${plural(countSchedules(entry), 'interleaving')}, and broke ${plural(breaks, 'connection')}. ` +
    (further.length === 0 ? '' : `Further faults: ${further.join(', ')}. `) +
    (noise.length === 0 ? 'No column was treated as noise.' : `Treated as noise: ${noise.join(', ')}.`) +
    (ignored.length === 0 ? '' : ` Ignored: ${ignored.join(', ')}.`) +
    (excused.length === 0 ? '' : ` Excused: ${excused.join(', ')}.`)
  );
}
