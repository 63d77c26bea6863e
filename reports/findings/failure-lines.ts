/** The failures at which a search has stopped, in the terminal, in as much detail as the summary has room for. */
import { formatDuration } from '../../harness/base/time.ts';
import { formatCount, plural } from '../../harness/base/words.ts';
import { placeLines } from '../../harness/history/code-place.ts';
import { describeFailureRate, describeRecipe, explainRecipe } from '../recipe.ts';
import { debugLines, labelled, plain, wrap } from '../terminal/layout.ts';
import { cut } from '../words.ts';
import { type FoundFailure, describeSize } from './finding.ts';

const LINES_MAX = { failures: 3, summary: 3, reason: 2, drawn: 4, code: 4, event: 4, cause: 4 } as const;
const FAULTS_NAMED = 3;
const UNREPEATABLE =
  'The run did not fail when it was repeated, so the program depends on something besides the seed. ' +
  'To look for it: test --runtime sim --verify-determinism.';

export function listFailures(found: readonly FoundFailure[], linesMax: number, room: number): string[] {
  const shown = found.slice(0, LINES_MAX.failures);
  const others = found.length - shown.length;
  const linesWith = (spare: number): string[] => [
    ...shown.flatMap((failure, index) =>
      failureLines(failure, shown.length === 1, Math.ceil((spare - index) / shown.length), room),
    ),
    ...labelled('', others === 0 ? [] : [`… and ${plural(others, 'failure')} of other kinds`]),
    ...shown.slice(0, 1).flatMap(({ repro, command }) => (repro === undefined ? [] : debugLines(command))),
  ];
  // The failures share the spare lines equally. The first ones get the remainder.
  return linesWith(linesMax - linesWith(0).length);
}

/** Hands out the spare lines to the optional details, the most important first. */
function fitDetails(found: FoundFailure, isOnly: boolean, spare: number, room: number) {
  const { place, evidence = [], exchanges = [], drawn = [] } = found;
  let free = spare;
  const take = (lines: readonly string[]): readonly string[] => {
    free -= lines.length;
    return lines;
  };
  const takeIfWhole = (lines: readonly string[]): readonly string[] =>
    lines.length < free ? take(lines.map((line) => cut(line, room))) : [];
  const code = take(placeLines(place, room, Math.min(free, isOnly ? LINES_MAX.code : 1)));
  const cause = take(wrap(found.cause?.join(' ') ?? '', room, Math.max(0, Math.min(free, LINES_MAX.cause))));
  const table = isOnly ? takeIfWhole(evidence) : [];
  const requests = table.length > 0 ? takeIfWhole(exchanges) : [];
  // One line is reserved for the settings. The event is left out unless it can have two lines.
  const eventMax = Math.min(free - 1, LINES_MAX.event);
  const event = isOnly && eventMax > 1 ? take(wrap(found.certain ?? '', room, eventMax)) : [];
  const settings = free > 0 ? take(wrap(drawn.join('; '), room, Math.min(free, LINES_MAX.drawn))) : [];
  const name = free > 0 ? found.names?.at(0) : undefined;
  return { code, cause, table, requests, event, settings, name };
}

/** A failure gets fewer lines if it is not the only one. */
function failureLines(found: FoundFailure, isOnly: boolean, spare: number, room: number): string[] {
  const { kind, summary, seed, after, directory, report, command, shrunk, further } = found;
  const words = `${kind} in run ${formatCount(after)}, seed ${seed}: ${found.sentence ?? summary}`;
  const recipe =
    shrunk?.recipe && wrap(`${describeRecipe(shrunk.recipe)}. ${explainRecipe(shrunk.recipe)}`, room, 2);
  const { code, cause, table, requests, event, settings, name } = fitDetails(found, isOnly, spare, room);
  return [
    ...labelled('Found', wrap(words, room, isOnly ? LINES_MAX.summary : LINES_MAX.reason)),
    ...labelled('Client', wrap(found.clientHint ?? '', room, isOnly ? LINES_MAX.cause : 1)),
    ...labelled('Evidence', table),
    ...labelled('Request', requests),
    ...labelled('Code', code),
    ...labelled('At the time', cause),
    ...labelled('', found.unrepeatable === true ? wrap(UNREPEATABLE, room, LINES_MAX.reason) : []),
    ...labelled(
      shrunk?.unchanged ? 'Not shrunk' : 'Shrunk',
      shrunk && wrap(shrunkWords(shrunk), room, LINES_MAX.reason),
    ),
    ...labelled('Recipe', recipe),
    ...labelled('Faults', wrap(listFaults(shrunk?.broken ?? []), room, 1)),
    ...labelled('Event', event),
    ...labelled('Settings', settings),
    ...labelled('Name', name && plain(name)),
    ...labelled(report === undefined ? 'Kept' : 'Report', report ?? directory),
    ...labelled('Repeat', command),
    ...labelled('Continue', isOnly ? further : undefined),
  ];
}

/** `n2 killed; n1 | n2 n3 cut both ways; 28 more`. */
function listFaults(faults: readonly string[]): string {
  const more = faults.length - FAULTS_NAMED;
  return [...faults.slice(0, FAULTS_NAMED), ...(more > 0 ? [`${formatCount(more)} more`] : [])].join('; ');
}

function shrunkWords(shrunk: NonNullable<FoundFailure['shrunk']>): string {
  const { nodes, tried, tookMs, finished, fails, recipe, unchanged } = shrunk;
  const counts = `${describeSize({ shrunk })}, ${plural(nodes, 'node')}`;
  const size = unchanged ? 'no smaller run failed' : `to ${recipe === undefined ? counts : 'a recipe'}`;
  const effort = `in ${formatDuration(tookMs)} (${plural(tried, fails === undefined ? 'scenario' : 'run')} tried)`;
  const share = (fails ?? recipe) === undefined ? '' : `; ${describeFailureRate(fails)}`;
  return `${size} ${effort}${share}${finished ? '' : '; time was up'}`;
}
