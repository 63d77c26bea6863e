/**
 * Some files can be read in two ways, and only a second check shows whether that matters. Most files leave no such
 * doubt, and are checked once.
 */
import { TIMED } from '../../../../checkers/isolation/levels.ts';
import { UsageError, ignoreErrors } from '../../../base/errors.ts';
import type { Validity } from '../../../history/checker.ts';
import type { Doubts } from '../../../history/formats/builder.ts';
import { canReadTwice } from '../../../history/formats/input.ts';
import { overrule, type Judgement, type CheckOptions, type ReadFile } from '../property.ts';
import { withSource, type CheckSource } from './source.ts';

type Found = Judgement & ReadFile;

/** Checks the file with these options changed. Undefined if it cannot be read again, or not in that way. */
type Recheck<Result> = (changes: Partial<CheckOptions>) => Promise<Result | undefined>;

/** The most entries of all clients' turns together. In a longer history, a bug shows at many ties. */
const TURN_ENTRIES_MAX = 50_000;
/** The time for a check that the first verdict can do without: a multiple of the first check's, and a minimum. */
const BRIEF = { factor: 3, minMs: 5000 };

/** Like `withSource`, but withholds a verdict that another plausible reading of the file contradicts. */
export async function withReadings<Result extends Found>(
  path: string,
  options: CheckOptions,
  check: (source: CheckSource, options: CheckOptions) => Promise<Result>,
): Promise<Result> {
  const begun = performance.now();
  const [first, source] = await withSource(
    path,
    options,
    async (opened) => [await check(opened, options), opened] as const,
  );
  const recheckWithin =
    (limitMs: number): Recheck<Result> =>
    async (changes) => {
      const timeoutMs = Math.min(limitMs, options.timeoutMs) - (performance.now() - begun);
      if (timeoutMs <= 0 || !(await canReadTwice(path))) return undefined;
      return withReadings(path, { ...options, ...changes, timeoutMs }, check).catch(ignoreErrors(UsageError));
    };
  const recheckBriefly = recheckWithin(Math.max(BRIEF.minMs, BRIEF.factor * (performance.now() - begun)));
  const { doubts } = source.info;
  const { reversedLine, tiedLine, cutLine } = doubts;
  const unwrapped = first.valid === false && (await recheckUnwrapped(source, options, recheckBriefly));
  if (unwrapped !== false) return { ...overrule(first, 'unknown', unwrapped), notes: source.notes() };
  if (first.valid !== 'unknown' && source.mayNameLocks()) {
    const apart = await recheckWithin(Infinity)({ key: 'value', explain: false });
    if (apart?.valid !== first.valid) return overrule(first, 'unknown', describeLockNames(first, apart));
  }
  if (first.valid === false && cutLine !== undefined) {
    const cut = await recheckBriefly({ isCut: true, explain: false });
    if (cut !== undefined && cut.valid !== false) return overrule(first, 'unknown', describeCutLine(cutLine));
  }
  if ((reversedLine ?? tiedLine) !== undefined && options.order === undefined && usesRealTime(options)) {
    if (reversedLine !== undefined) {
      const timed = await recheckWithin(Infinity)({ order: 'time' });
      return reconcile(first, timed, reversedLine);
    }
    if (first.valid === false && (await recheckBriefly({ order: 'time', explain: false }))?.valid === true)
      return overrule(first, 'unknown', TIED);
  }
  if (first.valid !== true || options.keptProcess !== undefined || doubts.unordered.length === 0)
    return first;
  if (options.overlapTies === true) return (await recheckPerClient(doubts, recheckBriefly)) ?? first;
  if ((await recheckBriefly({ keptProcess: 'all', explain: false }))?.valid === true) return first;
  return (await recheckPerClient(doubts, recheckBriefly)) ?? overrule(first, 'unknown', COARSE);
}

function usesRealTime({ consistency, levels, assume }: CheckOptions): boolean {
  if (levels === undefined || assume?.linearizableKeys === true) return consistency !== 'sequential';
  return levels.some((level) => TIMED.definitionOf(level).order === 'real-time');
}

/** Says why a violation is in doubt, if it rests only on the shape of the reads' results (wrapped-reads.ts). */
async function recheckUnwrapped<Result extends Found>(
  source: CheckSource,
  { fields }: CheckOptions,
  recheck: Recheck<Result>,
): Promise<string | false> {
  const wrapping = source.findWrapping();
  if (wrapping === undefined) return false;
  const { paths } = source.info;
  const output = [...(paths.result ?? paths.output ?? paths.value ?? ['value']), wrapping.part].join('.');
  if ((await recheck({ fields: { ...fields, output }, explain: false }))?.valid !== true) return false;
  return (
    `The history fails only because ${wrapping.mismatch}. ` +
    `Add --field output=${output} to check that part of each result.`
  );
}

/** Looks for a violation of the own order of a client that lost it in a tie (see history/formats/fields/ties.ts). */
async function recheckPerClient<Result extends Found>(
  { unordered, entries }: Doubts,
  recheck: Recheck<Result>,
): Promise<Result | undefined> {
  for (const keptProcess of unordered.slice(0, Math.floor(TURN_ENTRIES_MAX / entries))) {
    const turn = await recheck({ keptProcess });
    if (turn?.valid === false) return turn;
  }
  return undefined;
}

const CHOICE =
  'Add --order time if all times come from one clock, or --order file if the lines are in the order of the events.';
const TIED =
  'The history fails in file order, but passes if entries with equal timestamps count as concurrent. ' +
  'Add --order file if the lines are in the order of the events, or --order time if they were sorted or joined.';
const COARSE =
  'The times are too coarse: several clients ended a call and began the next at the same time. The history passes if ' +
  'such calls overlap, but that can hide a violation. Record finer times, or add --overlap-ties to accept such a ' +
  'pass, as Porcupine does.';
const OUTCOMES: Readonly<Record<`${Validity}`, string>> = {
  true: 'passes',
  false: 'fails',
  unknown: 'is unknown',
};

/** The result for a file whose times contradict the order of its lines. */
function reconcile<Result extends Found>(listed: Result, timed: Result | undefined, line: number): Result {
  const cause = `the operation on line ${line} ended before one above it began, as when logs are joined`;
  const inFile = `${OUTCOMES[`${listed.valid}`]} in the order of its lines`;
  if (
    timed !== undefined &&
    (timed.valid === listed.valid || (timed.valid === false && listed.valid !== true))
  ) {
    const note = `entries were sorted and numbered by time, because ${cause}; the history ${inFile}`;
    return { ...timed, notes: [note, ...timed.notes] };
  }
  const byTime = timed === undefined ? 'could not be checked again' : OUTCOMES[`${timed.valid}`];
  return overrule(
    listed,
    'unknown',
    `The history ${inFile}, but ${byTime} in the order of its times: ${cause}. ${CHOICE}`,
  );
}

function describeLockNames(together: Found, apart: Found | undefined): string {
  const asSeveral = apart === undefined ? 'could not be checked again' : OUTCOMES[`${apart.valid}`];
  return (
    `The history ${OUTCOMES[`${together.valid}`]} as that of one lock, but ${asSeveral} with a lock for each value. ` +
    'Add --key value if the values name locks, or --key field if they name something else, such as the holder.'
  );
}

function describeCutLine(line: number): string {
  return (
    `The violation depends on line ${line}, which has no trailing newline and may be cut off in its last cell. ` +
    'Add a newline if the line is complete, or else remove it.'
  );
}
