/**
 * Turns the search's report, which is an entry in the run's history, into the run's verdict.
 *
 * - The run fails if the report has a finding that is a failure. With `--strict`, a warning counts as a failure too.
 * - Otherwise the verdict is unknown if the search is incomplete, or has tested nothing.
 * - Otherwise the run passes, and warnings become notes.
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
import { formatName } from '../../findings/key.ts';
import type { History } from '../../history/operation.ts';

const withFullStop = (sentence: string): string => (/[.!?]$/.test(sentence) ? sentence : `${sentence}.`);

export const races: Checker = {
  name: RACES,
  // A finding is valid even if the run was cut short.
  prefixClosed: true,
  applies: (history) => findRaceEntry(history) !== undefined,
  check(history) {
    const report = findRaceEntry(history);
    if (report === undefined) return toUnknownVerdict(['The search for races left no report.']);
    return judgeReport(report, history);
  },
};

function judgeReport(report: RaceEntry, history: History): Verdict {
  const groups = groupRaces(report);
  const failures = groups.flat().filter(({ fails }) => fails);
  const unknownReasons = listUnknownReasons(report, history);
  const notes = [...groups.flatMap(describeWarnings), ...report.notes];
  if (failures.length > 0) {
    const furtherCauses = groups.filter(([cause]) => cause.fails).length - 1;
    const suffix = furtherCauses === 0 ? '' : ` The search has ${plural(furtherCauses, 'more finding')}.`;
    const summary = withFullStop(failures[0].sentence) + suffix;
    // A failure that follows from another is a problem too, because it needs its own entry in `knownFailures`.
    return { valid: false, summary, problems: failures.map(toProblem), notes: [...unknownReasons, ...notes] };
  }
  if (unknownReasons.length > 0) return { ...toUnknownVerdict(unknownReasons), notes };

  const pass: Verdict = { valid: true, summary: describeCoverage(report), problems: [], notes };
  const judged = report.pairs.length + report.breaks;
  // A count of 0 in `examined` would make the verdict unknown. But a shard that has got no pairs must pass, or a suite
  // with more shards than pairs never could.
  return judged === 0 ? pass : { ...pass, examined: { judged, what: 'pairs and broken connections' } };
}

/** Returns a single note with all warnings of one group, or nothing if the group has no warning. */
function describeWarnings(group: readonly Race[]): string[] {
  const warnings = group
    .filter(({ fails }) => !fails)
    .map(({ sentence, key }) => `${withFullStop(sentence)} (${formatName(key)})`);
  if (warnings.length === 0) return [];
  const [cause] = group;
  const label = cause.fails ? `Warning with the cause of "${formatName(cause.key)}"` : 'Warning';
  return [`${label}: ${warnings.join(' Also: ')}`];
}

function toProblem({ kind, origin, sentence, remedy, statements }: Race): Problem {
  const codePlace = findPlace({ statements });
  // The origin is the table, column or request that the finding is about. Some findings have none.
  const hasOrigin = origin !== '';
  return {
    title: hasOrigin ? `${capitalized(kind)}: ${origin}` : capitalized(kind),
    kind,
    origin,
    sentence: withFullStop(sentence),
    explanation: remedy,
    ...(codePlace && { place: codePlace }),
  };
}

function toUnknownVerdict(reasons: readonly string[]): Verdict {
  const suffix = reasons.length === 1 ? '' : ` The search has ${plural(reasons.length - 1, 'more gap')}.`;
  const title = 'The search is incomplete';
  const problems = reasons.map((sentence) => ({ title, sentence, explanation: sentence }));
  return { valid: 'unknown', summary: reasons[0] + suffix, problems };
}

/** Returns why the report cannot support a pass. The search's own reasons, its `doubts`, take precedence. */
function listUnknownReasons(report: RaceEntry, history: History): string[] {
  const { doubts, pairs, findings } = report;
  if (doubts.length > 0) return doubts.map(({ sentence }) => withFullStop(sentence));
  // A failed pair must not pass unnoticed just because the report has no finding for it.
  const pairWithoutVerdict = pairs.find(
    ({ state }) => state === 'unknown' || (state === 'failed' && findings.length === 0),
  );
  if (pairWithoutVerdict !== undefined)
    return [`The pair ${pairWithoutVerdict.requests.join(' and ')} has no verdict.`];
  // Any finding, even a warning, shows that the search has tested something.
  const reason = findings.length > 0 ? undefined : explainNothingTested(report, history);
  return reason === undefined ? [] : [reason];
}

/** Returns undefined if the search has tested something, or if `--shard` or `--only` has left it nothing to test. */
function explainNothingTested(report: RaceEntry, history: History): string | undefined {
  // `breaks` counts the runs with a broken connection. `part` is the shard.
  const { pairs, breaks, only, part } = report;
  const isShard = part !== undefined && part.count > 1;
  const hasDisturbedAnyRequest = countSchedules(report) + breaks > 0;
  if (pairs.length === 0 && !hasDisturbedAnyRequest)
    return isShard ? undefined : 'No pair of requests was tried. The search needs a request that writes.';

  const serviceUse = backgroundEntries<ServiceUse>(history, SERVICES).at(0)?.value ?? {};
  const hasUsedAnyService = Object.values(serviceUse).includes(true);
  if (!hasUsedAnyService)
    return 'No instance connected to a service. Make the application use the addresses that it is given.';

  const isWholeSearch = !isShard && only === undefined;
  if (isWholeSearch && !hasDisturbedAnyRequest)
    return 'No request was ever held, so nothing was tested. The search needs a request that writes.';
  return undefined;
}

/** Returns the summary of a pass: what was tried, and which data was left out of the comparison. */
function describeCoverage(report: RaceEntry): string {
  const { pairs, breaks, noise, ignored = [] } = report;
  const furtherFaults = listFurtherFaults(report);
  const excused = listExcused(report);
  const independentCount = pairs.filter(({ state }) => state === 'independent').length;
  const sentences = [
    `Tried ${plural(pairs.length, 'pair')} of requests (${formatCount(independentCount)} independent) in ` +
      `${plural(countSchedules(report), 'interleaving')}, and broke ${plural(breaks, 'connection')}.`,
  ];
  if (furtherFaults.length > 0) sentences.push(`Further faults: ${furtherFaults.join(', ')}.`);
  sentences.push(
    noise.length === 0 ? 'No column was treated as noise.' : `Treated as noise: ${noise.join(', ')}.`,
  );
  if (ignored.length > 0) sentences.push(`Ignored: ${ignored.join(', ')}.`);
  if (excused.length > 0) sentences.push(`Excused: ${excused.join(', ')}.`);
  return sentences.join(' ');
}
