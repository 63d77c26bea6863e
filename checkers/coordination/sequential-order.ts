/**
 * Checks sequential znodes, whose names end in a number that their parent (the operations' key) assigns. Locks and
 * queues rely on these numbers. The rules need no search, so they suit histories that are too long for linearizability:
 *
 * 1. Each name ends in a number of ten digits.
 * 2. Numbers increase with zxids (positions in the order of all changes). No number and no zxid is given twice.
 * 3. Numbers increase in real time: a creation that began after another one ended has the greater number.
 * 4. `children` shows every node whose creation was acknowledged before, unless a client has asked to delete it.
 */
import { isJsonObject } from '../../harness/base/json.ts';
import type { Checker, Verdict } from '../../harness/history/checker.ts';
import { pairCalls, type Call, type History } from '../../harness/history/operation.ts';
import { subjectOf } from '../../harness/history/words.ts';
import { answerOf, byKey, entriesOf, nameOf, trackGreatest } from '../common/calls.ts';
import { sketchCalls, type Labelled, type Sketch, judgeSketches } from '../common/sketch.ts';
import { earlierWords } from '../common/blame.ts';
import { withExamined, hasNumbers, type Vocabulary } from '../common/vocabulary.ts';
import { askedName } from './session-facts.ts';

const VOCABULARY: Vocabulary = {
  what: 'sequential nodes',
  needed: [['create'], ['children']],
  others: ['delete', 'get', 'set'],
  results: { create: (result) => hasNumbers(result, 'zxid'), children: Array.isArray },
};
const NUMBER = /\d{10}$/;

interface Creation {
  readonly call: Call;
  readonly name: string;
  /** The number at the end of the name. NaN if there is none; rule 1 reports that, and no comparison holds for it. */
  readonly number: number;
  readonly zxid: number;
  readonly invoked: number;
  readonly returned: number;
}

function listCreations(calls: readonly Call[]): Creation[] {
  return calls.flatMap((call) => {
    const { invoke, completion } = call;
    const { name, zxid } = answerOf(call);
    const sequential = isJsonObject(invoke.value) && invoke.value['sequential'] === true;
    if (invoke.f !== 'create' || !sequential || completion === undefined) return [];
    if (typeof name !== 'string' || typeof zxid !== 'number') return [];
    const number = Number(NUMBER.exec(name)?.[0] ?? NaN);
    return [{ call, name, number, zxid, invoked: invoke.index, returned: completion.index }];
  });
}

const labelCreation = ({ call, name }: Creation): Labelled => [call, `create → ${name}`];

/** Rule 1. */
function findUnnumbered(creations: readonly Creation[]): Sketch[] {
  return creations
    .filter(({ number }) => Number.isNaN(number))
    .map(({ call, name }) => ({
      title: `The sequential node ${name} has no number`,
      explanation:
        `Below ${nameOf('parent', call.invoke)}, a sequential node got the name ${name}, which does not end in a ` +
        'number of ten digits.',
      operations: entriesOf([call]),
      kind: 'sequential node without a number',
      ...sketchCalls('The assigned node name', [call, `create → ${name}`]),
    }));
}

const numbersFailToIncrease = (earlier: Creation, later: Creation): boolean => earlier.number >= later.number;

/** Rule 2. It is enough to compare neighbours in the order of zxids. */
function findZxidOrderViolations(creations: readonly Creation[]): Sketch[] {
  const ordered = creations.toSorted((a, b) => a.zxid - b.zxid);
  return ordered.slice(1).flatMap((later, position) => {
    const earlier = ordered[position];
    if (earlier.zxid !== later.zxid && !numbersFailToIncrease(earlier, later)) return [];
    return [orderProblem(earlier, later, `created by change ${earlier.zxid}`, `by change ${later.zxid}`)];
  });
}

/** Rule 3. It is enough to compare each creation with the greatest number that was returned before it began. */
function findRealTimeViolations(creations: readonly Creation[]): Sketch[] {
  const greatestBefore = trackGreatest(creations, ({ number }) => number);
  return creations
    .toSorted((a, b) => a.invoked - b.invoked)
    .flatMap((creation) => {
      const greatest = greatestBefore(creation.invoked);
      if (greatest === undefined || !numbersFailToIncrease(greatest, creation)) return [];
      return [orderProblem(greatest, creation, 'created', 'afterwards')];
    });
}

function orderProblem(earlier: Creation, later: Creation, earlierHow: string, laterHow: string): Sketch {
  const parent = nameOf('parent', later.call.invoke);
  return {
    title: `Sequential nodes ${earlier.name} and ${later.name} are out of order`,
    explanation:
      `Below ${parent}, ${earlier.name} was ${earlierHow}, and ${later.name} ${laterHow}. ` +
      'A later node must have a greater number.',
    operations: entriesOf([earlier.call, later.call]),
    kind: 'sequential nodes out of order',
    sentence: `Node ${earlier.name} was ${earlierHow}, and ${later.name} ${laterHow}, which is out of order.`,
    ...sketchCalls('The assigned node names', labelCreation(later), [labelCreation(earlier)]),
  };
}

/** For each name, the history index of the first request to delete it that did not fail. */
function findFirstDeletions(calls: readonly Call[]): Map<string, number> {
  const deletions = new Map<string, number>();
  for (const { invoke, completion } of calls) {
    const name = askedName(invoke);
    if (invoke.f !== 'delete' || completion?.type === 'fail' || name === undefined) continue;
    deletions.getOrInsert(name, invoke.index);
  }
  return deletions;
}

/** Rule 4. Sweeps over the lists in order of invocation, and tracks the nodes that must exist at that point. */
function findMissingChildren(calls: readonly Call[], creations: readonly Creation[]): Sketch[] {
  const deletions = findFirstDeletions(calls);
  const keptUntil = ({ name }: Creation): number => deletions.get(name) ?? Infinity;
  const byReturn = creations.toSorted((a, b) => a.returned - b.returned);
  let next = 0;
  let existing: Creation[] = [];
  return calls.flatMap((list) => {
    const { invoke, completion } = list;
    if (invoke.f !== 'children' || completion?.type !== 'ok' || !Array.isArray(completion.value)) return [];
    while (next < byReturn.length && byReturn[next].returned < invoke.index) existing.push(byReturn[next++]);
    existing = existing.filter((creation) => keptUntil(creation) > invoke.index);
    // A deletion that began while the list was running may already have taken effect.
    const names = new Set<unknown>(completion.value);
    return existing
      .filter((creation) => keptUntil(creation) > completion.index && !names.has(creation.name))
      .map((creation) => missingProblem(creation, list));
  });
}

function missingProblem(creation: Creation, list: Call): Sketch {
  const { call, name } = creation;
  const labelledList: Labelled = [list, `list without ${name}`];
  return {
    title: `The sequential node ${name} is missing`,
    explanation:
      `Below ${nameOf('parent', list.invoke)}, ${name} had been created, and no client had asked to delete it. ` +
      'A later list of the children does not show it.',
    operations: entriesOf([call, list]),
    kind: 'sequential node missing',
    sentence: `${subjectOf(list, 'a list')} missed ${name}, which had been created ${earlierWords(call, list)}.`,
    ...sketchCalls('The node, and the list that missed it', labelledList, [labelCreation(creation)]),
  };
}

function check(history: History): Verdict {
  const parents = byKey(pairCalls(history)).map((calls) => ({ calls, creations: listCreations(calls) }));
  const count = parents.reduce((sum, { creations }) => sum + creations.length, 0);
  const problems = parents.flatMap(({ calls, creations }) => [
    ...findUnnumbered(creations),
    ...findZxidOrderViolations(creations),
    ...findRealTimeViolations(creations),
    ...findMissingChildren(calls, creations),
  ]);
  const verdict = judgeSketches(problems, `${count} sequential nodes`, 'numbered in order and listed');
  const details = { nodes: count, problems: problems.length };
  return withExamined(VOCABULARY, history, count, { ...verdict, details });
}

/** Fails if sequential znodes are numbered out of order, or if `children` omits one. `unknown` if none was created. */
export const sequentialOrder: Checker = {
  name: 'sequential-order',
  applies: (history) => history.some(({ f }) => f === 'create'),
  check,
};
