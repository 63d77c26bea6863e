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
    ...shown.flatMap((failure, at) =>
      foundLines(failure, shown.length === 1, Math.ceil((spare - at) / shown.length), room),
    ),
    ...labelled('', others === 0 ? [] : [`… and ${plural(others, 'failure')} of other kinds`]),
    ...shown.slice(0, 1).flatMap(({ repro, command }) => (repro === undefined ? [] : debugLines(command))),
  ];
  // The code, the faults and the settings get the spare lines, in equal shares. The first failures get the odd ones.
  return linesWith(linesMax - linesWith(0).length);
}

/** A failure gets fewer lines if it is not the only one. */
function foundLines(found: FoundFailure, isOnly: boolean, spare: number, room: number): string[] {
  const { kind, summary, seed, after, directory, report, command, shrunk, further, drawn = [] } = found;
  const words = `${kind} in run ${formatCount(after)}, seed ${seed}: ${found.sentence ?? summary}`;
  const recipe = shrunk?.recipe
    ? wrap(`${describeRecipe(shrunk.recipe)}. ${explainRecipe(shrunk.recipe)}`, room, 2)
    : [];
  const code = placeLines(found.place, room, Math.min(spare, isOnly ? LINES_MAX.code : 1));
  const { evidence = [] } = found;
  const causeMax = Math.max(0, Math.min(spare - code.length, LINES_MAX.cause));
  const cause = wrap(found.cause?.join(' ') ?? '', room, causeMax);
  const tableMax = spare - code.length - cause.length;
  const table = isOnly && evidence.length < tableMax ? evidence.map((row) => cut(row, room)) : [];
  const exchanges = table.length === 0 ? [] : (found.exchanges ?? []).map((line) => cut(line, room));
  const requests = exchanges.length < tableMax - table.length ? exchanges : [];
  const left = tableMax - table.length - requests.length;
  // One line stays for what was drawn, and an event does not fit on a single one.
  const eventMax = Math.min(left - 1, LINES_MAX.event);
  const certain = wrap(found.certain ?? '', room, isOnly && eventMax > 1 ? eventMax : 0);
  const drawnMax = left - certain.length;
  const settings = drawnMax > 0 ? wrap(drawn.join('; '), room, Math.min(drawnMax, LINES_MAX.drawn)) : [];
  const name = drawnMax > settings.length ? found.names?.at(0) : undefined;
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
      shrunk === undefined ? [] : wrap(shrunkWords(shrunk), room, LINES_MAX.reason),
    ),
    ...labelled('Recipe', recipe),
    ...labelled('Faults', wrap(brokenWords(shrunk?.broken ?? []), room, 1)),
    ...labelled('Event', certain),
    ...labelled('Settings', settings),
    ...labelled('Name', name === undefined ? [] : [plain(name)]),
    ...labelled(report === undefined ? 'Kept' : 'Report', [report ?? directory]),
    ...labelled('Repeat', [command]),
    ...labelled('Continue', isOnly && further !== undefined ? [further] : []),
  ];
}

/** `n2 killed; n1 | n2 n3 cut both ways; 28 more`. */
function brokenWords(broken: readonly string[]): string {
  const more = broken.length - FAULTS_NAMED;
  return [...broken.slice(0, FAULTS_NAMED), ...(more > 0 ? [`${formatCount(more)} more`] : [])].join('; ');
}

function shrunkWords(shrunk: NonNullable<FoundFailure['shrunk']>): string {
  const { nodes, tried, tookMs, finished, fails, recipe, unchanged } = shrunk;
  const counts = `${describeSize({ shrunk })}, ${plural(nodes, 'node')}`;
  const size = unchanged ? 'no smaller run failed' : `to ${recipe === undefined ? counts : 'a recipe'}`;
  const effort = `in ${formatDuration(tookMs)} (${plural(tried, fails === undefined ? 'scenario' : 'run')} tried)`;
  const share = (fails ?? recipe) === undefined ? '' : `; ${describeFailureRate(fails)}`;
  return `${size} ${effort}${share}${finished ? '' : '; time was up'}`;
}
