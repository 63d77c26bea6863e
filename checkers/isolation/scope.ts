/**
 * Does no more work than the question needs. The requested levels are decided first, and the weak ones on a smaller
 * graph. Other levels take turns with a requested one that is slow, and get a short time after the verdict.
 */
import { firstSliceMs, limitTo } from '../common/turns.ts';
import { Judge, type Case } from './decide.ts';
import { hasDependency } from './doubts.ts';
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
const WEAK: readonly Pattern[] = ['writes', 'no-rw', 'seen-then-missed', 'partly-seen', 'causal'];

/** The default time for the other levels, in first slices: five seconds, and more for a long history. */
const OTHERS_SLICES = 25;

export interface Inquiry extends Pick<Case, 'transactions' | 'footprints' | 'scale'> {
  readonly remainingMs: () => number;
  readonly question: Question;
  readonly kind: ObjectKind;
  readonly assume: Assumptions;
  /** The time for the levels that were not requested. */
  readonly othersMs: number | undefined;
}

interface Decided {
  readonly judge: Judge;
  readonly graph: Graph;
  /** The pairs of transactions that lost an update. */
  readonly lost: ReadonlySet<string>;
  readonly assumed: readonly VersionPair[];
}

/** The levels that the answer speaks of, the weakest first. */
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
  return decideCheaply(inquiry) ?? decideAny(inquiry);
}

/** Undefined if the smaller graph does not answer the question. */
function decideCheaply(inquiry: Inquiry): Decided | undefined {
  const { transactions, footprints, scale, question, kind, assume, othersMs } = inquiry;
  const { asked, order } = question;
  if (kind !== 'rw-register' || Object.keys(assume).length > 0) return undefined;
  const isWeak = (level: Level): boolean => WEAK.includes(scale.definitionOf(level).forbids);
  const areWeak = othersMs === 0 && asked.length > 0 && asked.every(isWeak);
  if (!areWeak && !isSerial(inquiry)) return undefined;
  const graph = readsFrom(transactions, footprints, areWeak && order === 'real-time');
  if (!hasDependency(graph)) return undefined;
  const judge = judgeOf(inquiry, { graph, assumed: [], lacksMisses: true });
  if (!areWeak) for (const level of levelsOf(inquiry).flatMap(weakerThan)) judge.verdicts.set(level, true);
  // Causality is slow with thousands of sessions, and a stronger level may then be quicker.
  const isSettled = judge.decide(
    asked,
    limitTo(firstSliceMs(transactions.steps.key.length), inquiry.remainingMs),
  );
  return isSettled || inquiry.remainingMs() <= 0 ? { judge, graph, lost: new Set(), assumed: [] } : undefined;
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

function decideAny(inquiry: Inquiry): Decided {
  const { transactions, footprints, scale, assume } = inquiry;
  const lost = findLostUpdates(transactions, footprints);
  const assumed = findAssumedOrder(transactions, footprints, assume);
  const graph = dependencies(transactions, footprints, assumed, scale === TIMED);
  const judge = judgeOf(inquiry, { graph, assumed, lacksMisses: false });
  decideLevels(judge, inquiry, levelsOf(inquiry));
  return { judge, graph, lost, assumed };
}

function decideLevels(judge: Judge, inquiry: Inquiry, all: readonly Level[]): void {
  const { transactions, question, othersMs, remainingMs } = inquiry;
  const briefMs = OTHERS_SLICES * firstSliceMs(transactions.steps.key.length);
  const briefly = limitTo(briefMs, remainingMs);
  // One violated level settles the verdict, so the other requested ones must not take long.
  const hasFailed = (): boolean => question.asked.some((level) => judge.verdicts.get(level) === false);
  const wanted = [...question.asked, ...question.without];
  judge.decide(wanted, () => (hasFailed() ? briefly() : remainingMs()), all);
  judge.decide(all, limitTo(othersMs ?? briefMs, remainingMs));
}

/**
 * Corrects the verdicts of the levels that allow phantoms, by deciding them again on the history without phantoms.
 * Returns the transactions that lie on cycles of that history.
 */
export function allowPhantoms(inquiry: Inquiry, { judge, assumed }: Decided): CyclicParts {
  const { transactions, scale, question } = inquiry;
  const open = levelsOf(inquiry).filter(
    (level) => ALLOW_PHANTOMS.includes(level) && judge.verdicts.get(level) !== true,
  );
  if (open.length === 0 && judge.known.of('real-time').part.nodes === 0) return judge.known;
  const footprints = removePhantoms(inquiry.footprints);
  if (footprints === inquiry.footprints) return judge.known;
  const asked = question.asked.filter((level) => open.includes(level));
  const lenient = { ...inquiry, footprints, question: { ...question, asked, without: [] } };
  const graph = dependencies(transactions, footprints, assumed, scale === TIMED);
  const second = judgeOf(lenient, { graph, assumed, lacksMisses: false });
  decideLevels(second, lenient, open);
  for (const level of ALLOW_PHANTOMS.filter((one) => judge.verdicts.get(one) !== true)) {
    const valid = second.verdicts.get(level);
    const evidence = second.evidence.get(level);
    // What spoke against this level still speaks against the stronger ones that forbid phantoms.
    const withPhantoms = judge.evidence.get(level);
    for (const one of strongerThan(level).filter((other) => !ALLOW_PHANTOMS.includes(other)))
      if (withPhantoms !== undefined && !judge.evidence.has(one)) judge.evidence.set(one, withPhantoms);
    judge.verdicts.delete(level);
    judge.evidence.delete(level);
    if (valid === true) judge.verdicts.set(level, true);
    if (valid === false) for (const one of strongerThan(level)) judge.verdicts.set(one, false);
    if (evidence !== undefined) judge.evidence.set(level, evidence);
  }
  return second.known;
}

function judgeOf(inquiry: Inquiry, edges: Pick<Case, 'graph' | 'assumed' | 'lacksMisses'>): Judge {
  const excluded = findingsOf(inquiry).flatMap(({ excludes }) => excludes);
  return new Judge({ ...inquiry, ...edges, areLists: inquiry.kind === 'list-append' }, excluded);
}
