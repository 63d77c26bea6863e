/**
 * Decides levels for a history in which a read does not tell which write it saw, because a value was written twice, or
 * several versions explain why a read did not find a key. A level holds if it does for some choice of these writes.
 *
 * A serial order settles all levels (serial-order.ts). Without one, a search chooses a source for one read after
 * another (sources.ts, predicate-sources.ts), and goes back when the reads so far violate the level. Each choice costs
 * a whole check, so only small histories and obvious violations are decided. The work has a fixed limit.
 */
import type { Json } from '../../../harness/base/json.ts';
import type { Validity } from '../../../harness/history/checker.ts';
import { show } from '../../../harness/history/words.ts';
import { limitTo } from '../../common/turns.ts';
import { Footprints } from '../graph/footprints.ts';
import { levels, strongerThan, weakerThan, weakestOf, type Level } from '../levels.ts';
import { ALLOW_PHANTOMS, removePhantoms } from '../phantoms.ts';
import { questionOf } from '../question.ts';
import type { Recorded } from '../recorder.ts';
import { decideQuestion, levelsOf, type Inquiry } from '../scope.ts';
import { AMBIGUOUS_MAX } from '../versions/predicate-reads.ts';
import { Predicates } from '../versions/predicates.ts';
import { nameOfKey } from '../versions/read-findings.ts';
import { PredicateSources } from './predicate-sources.ts';
import { SerialSearch } from './serial-order.ts';
import { Sources, type Choices, type Sighting } from './sources.ts';

/** The steps that all checks may have together: for each requested level, and for all other levels. */
const WORK = { asked: 4_000_000, others: 400_000 };
/** The fixed cost of a check, and that of listing a source, in steps. */
const CHECK_COST = 200;
const CANDIDATE_COST = 0.05;
const HISTORY_STEPS_MAX = 50_000;
const READS_SHOWN = 4;

/**
 * The verdicts that hold in spite of ambiguous reads. `withoutAmbiguousReads` has those of the history without these
 * reads, of which only the violations count. Further violations are added to the findings.
 */
export function decideRepeated(
  recorded: Recorded,
  inquiry: Inquiry,
  init: Json,
  withoutAmbiguousReads: ReadonlyMap<Level, Validity>,
): ReadonlyMap<Level, Validity> {
  const { transactions, contents } = recorded;
  const { assume, question, othersMs, remainingMs } = inquiry;
  const verdicts = new Map([...withoutAmbiguousReads].filter(([, valid]) => valid === false));
  const stuckAt = new SerialSearch(recorded, init).findObstacle(remainingMs);
  const isSerial = stuckAt === undefined;
  if (isSerial && verdicts.size === 0 && assume.transactionOrder === undefined)
    return new Map(levels.map((level) => [level, true]));
  // Lists whose reads disagree have no places that all reads share.
  const hasIncompatibleReads = transactions.findings.kinds.some(({ name }) => name === 'incompatible-order');
  if (hasIncompatibleReads || transactions.steps.key.length > HISTORY_STEPS_MAX) return verdicts;
  const hasPredicates = contents instanceof Predicates;
  const hasDroppedReads = hasPredicates && contents.reads.ambiguous.length === AMBIGUOUS_MAX;
  if (hasDroppedReads) return verdicts;
  const sources = hasPredicates ? new PredicateSources(recorded, contents) : new Sources(recorded, init);
  const search = new SourceSearch(sources, inquiry, stuckAt);
  const unexplainedReads = new Map<Level, readonly Sighting[]>();
  const decide = (level: Level, budget: Budget): void => {
    if (verdicts.has(level)) return;
    const valid = search.decide(level, budget);
    if (valid === 'unknown') return;
    for (const settled of valid ? weakerThan(level) : strongerThan(level))
      if (!verdicts.has(settled)) verdicts.set(settled, valid);
    if (!valid) unexplainedReads.set(level, search.unexplainedReads);
  };
  for (const level of question.asked) decide(level, { work: WORK.asked, remainingMs });
  const shared = { work: WORK.others, remainingMs: limitTo(othersMs ?? Infinity, remainingMs) };
  for (const level of levelsOf(inquiry).toReversed()) decide(level, shared);
  for (const level of weakestOf([...unexplainedReads.keys()]))
    addFinding(recorded, level, unexplainedReads.get(level) ?? []);
  return verdicts;
}

function addFinding({ transactions }: Recorded, level: Level, unexplainedReads: readonly Sighting[]): void {
  const { steps, keys, findings } = transactions;
  const shown = unexplainedReads.slice(0, READS_SHOWN);
  const readers = shown.map(({ step }) => steps.transaction.at(step));
  const writes = shown.flatMap(({ step, writes: candidates }) => {
    // A negative number stands for the initial value, which has no writer.
    const nearest = candidates
      .filter((write) => write >= 0)
      .sort((a, b) => Math.abs(a - step) - Math.abs(b - step));
    return nearest.slice(0, READS_SHOWN);
  });
  const named = [...new Set([...readers, ...writes.map((write) => steps.transaction.at(write))])];
  const reads = shown.map(({ key, value }, at) => {
    const result = value === undefined ? 'did not find' : `read ${show(value)} from`;
    return `T${named.indexOf(readers[at]) + 1} ${result} ${nameOfKey(keys.at(key))}`;
  });
  const why = `several writes fit some reads, but whichever writes the reads saw, the history violates ${level}`;
  findings.add('no-read-source', [level], named, () => [...new Set(reads), why].join('; '));
}

interface Budget {
  work: number;
  readonly remainingMs: () => number;
}

const isSpent = ({ work, remainingMs }: Budget): boolean => work <= 0 || remainingMs() <= 0;

class SourceSearch {
  readonly #sources: Choices;
  readonly #inquiry: Inquiry;
  /** The ambiguous reads. One for which no source fitted moves to the front, so that its cause is found early. */
  #readOrder: readonly Sighting[];
  #unexplained = new Set<Sighting>();

  /** `stuckAt` is the transaction at which the search for a serial order got stuck. Its reads are tried first. */
  constructor(sources: Choices, inquiry: Inquiry, stuckAt: number | undefined) {
    const priority = ({ step }: Sighting): number =>
      Number(inquiry.transactions.steps.transaction.at(step) === stuckAt);
    this.#sources = sources;
    this.#inquiry = inquiry;
    this.#readOrder = sources.ambiguous.toSorted((a, b) => priority(b) - priority(a));
  }

  /** The reads for which no source fitted in the latest search. */
  get unexplainedReads(): readonly Sighting[] {
    return this.#readOrder.filter((sighting) => this.#unexplained.has(sighting));
  }

  decide(level: Level, budget: Budget): Validity {
    if (isSpent(budget)) return 'unknown';
    this.#unexplained = new Set();
    if (this.#tryLikeliestSources(level, budget)) return true;
    return this.#chooseRemaining(level, budget, this.#check(level, budget));
  }

  /** Whether the likeliest source of each read satisfies the level, as it often does for a weak one. */
  #tryLikeliestSources(level: Level, budget: Budget): boolean {
    const { ambiguous } = this.#sources;
    for (const sighting of ambiguous) {
      if (isSpent(budget)) break;
      budget.work -= CANDIDATE_COST * sighting.writes.length;
      sighting.source = this.#sources.listCandidates(sighting).at(0);
    }
    const holds =
      ambiguous.every(({ source }) => source !== undefined) && this.#check(level, budget) === true;
    for (const sighting of ambiguous) sighting.source = undefined;
    return holds;
  }

  /** Chooses the remaining sources. `soFar` is the verdict on those that are chosen. */
  #chooseRemaining(level: Level, budget: Budget, soFar: Validity): Validity {
    const next = this.#readOrder.find(({ source }) => source === undefined);
    if (soFar === false || next === undefined) return soFar;
    let valid: Validity = false;
    let someSourceFits = false;
    for (const source of this.#sources.listCandidates(next)) {
      if (isSpent(budget)) return 'unknown';
      next.source = source;
      const fits = this.#check(level, budget);
      const found = this.#chooseRemaining(level, budget, fits);
      next.source = undefined;
      if (found === true) return true;
      if (found === 'unknown') valid = found;
      someSourceFits ||= fits !== false;
    }
    if (someSourceFits) return valid;
    this.#readOrder = [next, ...this.#readOrder.filter((other) => other !== next)];
    this.#unexplained.add(next);
    return false;
  }

  /** Checks the history with the sources that are set in the sightings. Reads without a source are left out. */
  #check(level: Level, budget: Budget): Validity {
    const { transactions, versions } = this.#sources.resolve();
    const footprints = new Footprints(versions, transactions.length);
    const { judge } = decideQuestion({
      ...this.#inquiry,
      transactions,
      footprints: ALLOW_PHANTOMS.includes(level) ? removePhantoms(footprints) : footprints,
      question: questionOf({ consistency: [level] }, this.#inquiry.scale),
      othersMs: 0,
      remainingMs: budget.remainingMs,
    });
    budget.work -= CHECK_COST + this.#sources.size;
    return judge.verdicts.get(level) ?? 'unknown';
  }
}
