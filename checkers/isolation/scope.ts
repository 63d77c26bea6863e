/**
 * Does no more work than the question needs. The requested levels are decided first, and the weak ones on a smaller
 * graph. Other levels take turns with a requested one that is slow, and get a short time after the verdict.
 */
import { firstSliceMs, limitTo } from '../common/turns.ts';
import { Judge, type JudgedHistory } from './decide.ts';
import { hasDependency } from './unknown-reasons.ts';
import type { FindingKind } from './findings.ts';
import { findAssumedOrder, type Assumptions, type VersionPair } from './graph/assumptions.ts';
import type { CyclicParts } from './graph/cyclic-parts.ts';
import { dependencies, readsFrom } from './graph/dependencies.ts';
import type { Graph } from './graph/graph.ts';
import { levels, strongerThan, TIMED, weakerThan, type Level, type Pattern } from './levels.ts';
import { findLostUpdates } from './lost-updates.ts';
import { ALLOW_PHANTOMS, removePhantoms } from './phantoms.ts';
import type { Question } from './question.ts';
import type { ObjectKind } from './recorder.ts';
import { NO_WRITER } from './versions/versions.ts';

/** The patterns that need neither anti-dependencies nor lost updates. */
const WEAK_PATTERNS: readonly Pattern[] = ['writes', 'no-rw', 'seen-then-missed', 'partly-seen', 'causal'];

/** The default time for the other levels, in units of `firstSliceMs`: five seconds, and more for a long history. */
const OTHERS_SLICES = 25;

/** A history, and what the user asks about it. */
export interface Inquiry extends Pick<JudgedHistory, 'transactions' | 'footprints' | 'scale'> {
  readonly remainingMs: () => number;
  readonly question: Question;
  readonly kind: ObjectKind;
  readonly assume: Assumptions;
  /** The time for the levels that were not requested. */
  readonly othersMs: number | undefined;
}

export interface Decided {
  readonly judge: Judge;
  readonly graph: Graph;
  /** The pairs of transactions that lost an update. */
  readonly lost: ReadonlySet<string>;
  readonly assumed: readonly VersionPair[];
}

/** The levels that the answer reports on, the weakest first. */
export function levelsOf({ scale, question }: Inquiry): readonly Level[] {
  return levels.filter((level) => scale.levels.includes(level) || question.asked.includes(level));
}

/** The findings so far, with the names that their levels have on the scale. */
export function findingsOf({ transactions, scale }: Inquiry): readonly FindingKind[] {
  return transactions.findings.kinds.map((found) => {
    return { ...found, excludes: found.excludes.map((level) => scale.nameOf(level) ?? level) };
  });
}

export function decideQuestion(inquiry: Inquiry): Decided {
  return decideOnReadsFromGraph(inquiry) ?? decideOnFullGraph(inquiry);
}

/**
 * The shortcut for registers, on a graph without anti-dependencies. It applies if only weak levels are wanted, or if
 * the history is serial. Undefined if it does not apply, or if it is too slow.
 */
function decideOnReadsFromGraph(inquiry: Inquiry): Decided | undefined {
  const { transactions, footprints, scale, question, kind, assume, othersMs } = inquiry;
  const { asked, order } = question;
  if (kind !== 'rw-register' || Object.keys(assume).length > 0) return undefined;
  const isWeak = (level: Level): boolean => WEAK_PATTERNS.includes(scale.definitionOf(level).forbids);
  const wantsOnlyWeakLevels = othersMs === 0 && asked.length > 0 && asked.every(isWeak);
  if (!wantsOnlyWeakLevels && !isSerial(inquiry)) return undefined;
  const graph = readsFrom(transactions, footprints, wantsOnlyWeakLevels && order === 'real-time');
  if (!hasDependency(graph)) return undefined;
  const judge = createJudge(inquiry, { graph, assumed: [], lacksAntiDependencies: true });
  // Unless only weak levels are wanted, the history is serial here, and satisfies every level.
  if (!wantsOnlyWeakLevels)
    for (const level of levelsOf(inquiry).flatMap(weakerThan)) judge.verdicts.set(level, true);
  // Causality is slow with thousands of sessions, and a stronger level may then be quicker.
  const sliceMs = limitTo(firstSliceMs(transactions.steps.key.length), inquiry.remainingMs);
  const isSettled = judge.decide(asked, sliceMs);
  const canRetryOnFullGraph = !isSettled && inquiry.remainingMs() > 0;
  return canRetryOnFullGraph ? undefined : { judge, graph, lost: new Set(), assumed: [] };
}

/**
 * Whether running the transactions one after another, in the order of their completions, explains every read of a
 * register. Every level holds then. Steps and versions are numbered in that order.
 */
function isSerial({ transactions: { firstStep, findings }, footprints }: Inquiry): boolean {
  if (findings.kinds.length > 0) return false;
  const { reader, seen, writer } = footprints.versions;
  for (let read = 0; read < seen.length; read++) {
    const step = firstStep.at(reader[read]);
    const source = writer[seen[read]];
    // After the last version of a key comes the first of the next key, which has no writer.
    const next = seen[read] + 1 < writer.length ? writer[seen[read] + 1] : NO_WRITER;
    if (source !== NO_WRITER && firstStep.at(source) > step) return false;
    if (next !== NO_WRITER && firstStep.at(next) < step) return false;
  }
  return true;
}

function decideOnFullGraph(inquiry: Inquiry): Decided {
  const { transactions, footprints, scale, assume } = inquiry;
  const lost = findLostUpdates(transactions, footprints);
  const assumed = findAssumedOrder(transactions, footprints, assume);
  const graph = dependencies(transactions, footprints, assumed, scale === TIMED);
  const judge = createJudge(inquiry, { graph, assumed, lacksAntiDependencies: false });
  decideLevels(judge, inquiry, levelsOf(inquiry));
  return { judge, graph, lost, assumed };
}

function decideLevels(judge: Judge, inquiry: Inquiry, reported: readonly Level[]): void {
  const { transactions, question, othersMs, remainingMs } = inquiry;
  const briefMs = OTHERS_SLICES * firstSliceMs(transactions.steps.key.length);
  const briefRemainingMs = limitTo(briefMs, remainingMs);
  // One violated level settles the verdict, so the other requested ones must not take long.
  const hasFailed = (): boolean => question.asked.some((level) => judge.verdicts.get(level) === false);
  const wanted = [...question.asked, ...question.anomalyLevels];
  judge.decide(wanted, () => (hasFailed() ? briefRemainingMs() : remainingMs()), reported);
  judge.decide(reported, limitTo(othersMs ?? briefMs, remainingMs));
}

/**
 * Corrects the verdicts of the levels that allow phantoms, by deciding them again on the history without phantoms.
 * Returns the transactions that lie on cycles of that history.
 */
export function redecideWithoutPhantoms(inquiry: Inquiry, { judge, assumed }: Decided): CyclicParts {
  const { transactions, scale, question } = inquiry;
  const unsatisfied = levelsOf(inquiry).filter(
    (level) => ALLOW_PHANTOMS.includes(level) && judge.verdicts.get(level) !== true,
  );
  const hasCycles = judge.known.of('real-time').part.nodes > 0;
  if (unsatisfied.length === 0 && !hasCycles) return judge.known;
  const footprints = removePhantoms(inquiry.footprints);
  const hasPhantoms = footprints !== inquiry.footprints;
  if (!hasPhantoms) return judge.known;
  const asked = question.asked.filter((level) => unsatisfied.includes(level));
  const phantomFree = { ...inquiry, footprints, question: { ...question, asked, anomalyLevels: [] } };
  const graph = dependencies(transactions, footprints, assumed, scale === TIMED);
  const phantomFreeJudge = createJudge(phantomFree, { graph, assumed, lacksAntiDependencies: false });
  decideLevels(phantomFreeJudge, phantomFree, unsatisfied);
  for (const level of ALLOW_PHANTOMS.filter((candidate) => judge.verdicts.get(candidate) !== true))
    adoptVerdict(judge, phantomFreeJudge, level);
  return phantomFreeJudge.known;
}

/** Replaces the judge's verdict and evidence for a level with those of the history without phantoms. */
function adoptVerdict({ verdicts, evidence }: Judge, phantomFree: Judge, level: Level): void {
  // The evidence with phantoms still counts against the stronger levels that forbid them.
  const withPhantoms = evidence.get(level);
  for (const stronger of strongerThan(level).filter((other) => !ALLOW_PHANTOMS.includes(other)))
    if (withPhantoms !== undefined) evidence.getOrInsert(stronger, withPhantoms);
  const withoutPhantoms = phantomFree.evidence.get(level);
  if (withoutPhantoms === undefined) evidence.delete(level);
  else evidence.set(level, withoutPhantoms);
  const valid = phantomFree.verdicts.get(level);
  verdicts.delete(level);
  if (valid === true) verdicts.set(level, true);
  if (valid === false) for (const stronger of strongerThan(level)) verdicts.set(stronger, false);
}

function createJudge(
  inquiry: Inquiry,
  edges: Pick<JudgedHistory, 'graph' | 'assumed' | 'lacksAntiDependencies'>,
): Judge {
  const excluded = findingsOf(inquiry).flatMap(({ excludes }) => excludes);
  return new Judge({ ...inquiry, ...edges, areLists: inquiry.kind === 'list-append' }, excluded);
}
