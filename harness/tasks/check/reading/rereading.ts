/**
 * Some files are ambiguous: for example, the order of their lines contradicts their timestamps. Such a file is checked
 * again under its other interpretation, and the verdict is withheld if the two differ. Most files are checked once.
 */
import { TIMED } from '../../../../checkers/isolation/levels.ts';
import { UsageError, ignoreErrors } from '../../../base/errors.ts';
import type { Doubts } from '../../../history/formats/builder.ts';
import { canReadTwice } from '../../../history/formats/input.ts';
import { overrule, type Judgement, type CheckOptions, type ReadFile } from '../property.ts';
import { withSource, type CheckSource } from './source.ts';

type FileJudgement = Judgement & ReadFile;

/** Checks the file with these options changed. Undefined if it cannot be read again, or not in that way. */
type Recheck<Result> = (changes: Partial<CheckOptions>) => Promise<Result | undefined>;

/**
 * Limits the entries that all rechecks for single clients read together. A long history needs few rechecks, because a
 * bug shows at many of its ties.
 */
const PER_CLIENT_ENTRIES_MAX = 50_000;
/** The time limit of a recheck that may be skipped: a multiple of the first check's time, with a minimum. */
const OPTIONAL_RECHECK = { factor: 3, minMs: 5000 };

/** Like `withSource`, but withholds a verdict that another plausible reading of the file contradicts. */
export async function withReadings<Result extends FileJudgement>(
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
  const recheck = async (changes: Partial<CheckOptions>, limitMs: number): Promise<Result | undefined> => {
    const timeoutMs = Math.min(limitMs, options.timeoutMs) - (performance.now() - begun);
    if (timeoutMs <= 0 || !(await canReadTwice(path))) return undefined;
    return withReadings(path, { ...options, ...changes, timeoutMs }, check).catch(ignoreErrors(UsageError));
  };
  const briefMs = Math.max(OPTIONAL_RECHECK.minMs, OPTIONAL_RECHECK.factor * (performance.now() - begun));
  const recheckBriefly: Recheck<Result> = (changes) => recheck(changes, briefMs);
  const recheckFully: Recheck<Result> = (changes) => recheck(changes, options.timeoutMs);
  const { doubts } = source.info;
  const { reversedLine, tiedLine, cutLine } = doubts;
  const hasFailed = first.valid === false;
  const withhold = (reason: string): Result => overrule(first, 'unknown', reason);

  const wrappedReason = hasFailed ? await explainWrappedReads(source, options, recheckBriefly) : undefined;
  if (wrappedReason !== undefined) return { ...withhold(wrappedReason), notes: source.notes() };
  if (first.valid !== 'unknown' && source.mayNameLocks()) {
    const asSeveralLocks = await recheckFully({ key: 'value', explain: false });
    if (asSeveralLocks?.valid !== first.valid) return withhold(describeLockNames(first, asSeveralLocks));
  }
  if (hasFailed && cutLine !== undefined) {
    const asCut = await recheckBriefly({ isCut: true, explain: false });
    if (asCut !== undefined && asCut.valid !== false) return withhold(describeCutLine(cutLine));
  }
  // The times may contradict the order of the lines (`reversedLine`), or leave that order open (`tiedLine`).
  const hasUnclearOrder = (reversedLine ?? tiedLine) !== undefined;
  const mustCheckOrder = hasUnclearOrder && options.order === undefined && usesRealTime(options);
  if (mustCheckOrder && reversedLine !== undefined)
    return reconcileOrders(first, await recheckFully({ order: 'time' }), reversedLine);
  if (mustCheckOrder && hasFailed) {
    const inTimeOrder = await recheckBriefly({ order: 'time', explain: false });
    if (inTimeOrder?.valid === true) return withhold(TIED_TIMES_REASON);
  }
  // If a client's call ends at the time at which its next call begins, the reader lets the two overlap. That can hide a
  // violation, so a pass is checked again with `keptProcess`, which restores the order of a client's own calls.
  const mayHideViolation =
    first.valid === true && options.keptProcess === undefined && doubts.unordered.length > 0;
  if (!mayHideViolation) return first;
  if (options.overlapTies === true) return (await recheckPerClient(doubts, recheckBriefly)) ?? first;
  if ((await recheckBriefly({ keptProcess: 'all', explain: false }))?.valid === true) return first;
  return (await recheckPerClient(doubts, recheckBriefly)) ?? withhold(COARSE_TIMES_REASON);
}

function usesRealTime({ consistency, levels, assume }: CheckOptions): boolean {
  if (levels === undefined || assume?.linearizableKeys === true) return consistency !== 'sequential';
  return levels.some((level) => TIMED.definitionOf(level).order === 'real-time');
}

/** Returns the reason to withhold a violation that disappears once the results are unwrapped (wrapped-reads.ts). */
async function explainWrappedReads<Result extends FileJudgement>(
  source: CheckSource,
  { fields }: CheckOptions,
  recheck: Recheck<Result>,
): Promise<string | undefined> {
  const wrapping = source.findWrapping();
  if (wrapping === undefined) return undefined;
  const { paths } = source.info;
  const output = [...(paths.result ?? paths.output ?? paths.value ?? ['value']), wrapping.part].join('.');
  if ((await recheck({ fields: { ...fields, output }, explain: false }))?.valid !== true) return undefined;
  return (
    `The history fails only because ${wrapping.mismatch}. ` +
    `Add --field output=${output} to check that part of each result.`
  );
}

/** Restores the order of one client at a time, and returns the first violation (history/formats/fields/ties.ts). */
async function recheckPerClient<Result extends FileJudgement>(
  { unordered, entries }: Doubts,
  recheck: Recheck<Result>,
): Promise<Result | undefined> {
  for (const keptProcess of unordered.slice(0, Math.floor(PER_CLIENT_ENTRIES_MAX / entries))) {
    const result = await recheck({ keptProcess });
    if (result?.valid === false) return result;
  }
  return undefined;
}

const ORDER_ADVICE =
  'Add --order time if all times come from one clock, or --order file if the lines are in the order of the events.';
const TIED_TIMES_REASON =
  'The history fails in file order, but passes if entries with equal timestamps count as concurrent. ' +
  'Add --order file if the lines are in the order of the events, or --order time if they were sorted or joined.';
const COARSE_TIMES_REASON =
  'The times are too coarse: several clients ended a call and began the next at the same time. The history passes if ' +
  'such calls overlap, but that can hide a violation. Record finer times, or add --overlap-ties to accept such a ' +
  'pass, as Porcupine does.';

function describeVerdict(result: FileJudgement | undefined): string {
  if (result === undefined) return 'could not be checked again';
  return { true: 'passes', false: 'fails', unknown: 'is unknown' }[`${result.valid}`];
}

/** The result for a file whose times contradict the order of its lines. */
function reconcileOrders<Result extends FileJudgement>(
  inFileOrder: Result,
  inTimeOrder: Result | undefined,
  line: number,
): Result {
  const cause = `the operation on line ${line} ended before one above it began, as when logs are joined`;
  const inFile = `${describeVerdict(inFileOrder)} in the order of its lines`;
  const agrees = inTimeOrder?.valid === inFileOrder.valid;
  const decidesAlone = inTimeOrder?.valid === false && inFileOrder.valid === 'unknown';
  if (inTimeOrder !== undefined && (agrees || decidesAlone)) {
    const note = `entries were sorted and numbered by time, because ${cause}; the history ${inFile}`;
    return { ...inTimeOrder, notes: [note, ...inTimeOrder.notes] };
  }
  const byTime = `${describeVerdict(inTimeOrder)} in the order of its times`;
  return overrule(inFileOrder, 'unknown', `The history ${inFile}, but ${byTime}: ${cause}. ${ORDER_ADVICE}`);
}

function describeLockNames(asOneLock: FileJudgement, asSeveralLocks: FileJudgement | undefined): string {
  return (
    `The history ${describeVerdict(asOneLock)} as that of one lock, but ${describeVerdict(asSeveralLocks)} with a ` +
    'lock for each value. Add --key value if the values name locks, or --key field if they name something else, ' +
    'such as the holder.'
  );
}

function describeCutLine(line: number): string {
  return (
    `The violation depends on line ${line}, which has no trailing newline and may be cut off in its last cell. ` +
    'Add a newline if the line is complete, or else remove it.'
  );
}
