/**
 * Sequential nodes: `create` gives a sequential node a name that ends in a number. The number is greater than all
 * that the parent (the operations' key) gave before, even if nodes have been deleted since. Locks and queues rely
 * on this: the first client has the lowest number. So
 *
 * - numbers increase with zxids, the positions of the creations in the order of all changes, and no number and no
 *   zxid is given twice,
 * - numbers increase in real time: a creation that began after another one ended has the greater number,
 * - `children` shows every node whose creation was acknowledged before, as long as no client has asked to delete
 *   it.
 *
 * The check needs no search, so it works on histories for which linearizability would take too long.
 */
import { isJsonObject } from '../../harness/base/json.ts';
import type { Checker, Verdict } from '../../harness/history/checker.ts';
import { pairCalls, type Call, type History } from '../../harness/history/operation.ts';
import { subjectOf } from '../../harness/history/words.ts';
import { answerOf, byKey, entriesOf, nameOf, trackGreatest } from '../common/calls.ts';
import { sketchCalls, type Sketch, judgeSketches } from '../common/sketch.ts';
import { earlierWords } from '../common/blame.ts';
import { examinedBy, hasNumbers, type Vocabulary } from '../common/vocabulary.ts';
import { askedName } from './session-facts.ts';

const WORDS: Vocabulary = {
  what: 'sequential nodes',
  needed: [['create'], ['children']],
  others: ['delete', 'get', 'set'],
  results: { create: (result) => hasNumbers(result, 'zxid'), children: Array.isArray },
};
const NUMBER = /\d{10}$/;

interface Creation {
  readonly call: Call;
  readonly name: string;
  readonly number: number;
  readonly zxid: number;
  readonly invoked: number;
  readonly returned: number;
}

function creationsOf(calls: readonly Call[]): Creation[] {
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

/** Names that do not end in a number. */
function unnumbered(creations: readonly Creation[]): Sketch[] {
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

/** Consecutive creations, in order of zxids, that share a zxid or whose numbers do not increase. */
function disorder(creations: readonly Creation[]): Sketch[] {
  const ordered = creations.toSorted((a, b) => a.zxid - b.zxid);
  return ordered.slice(1).flatMap((later, position) => {
    const earlier = ordered[position];
    if (earlier.zxid < later.zxid && !(earlier.number >= later.number)) return [];
    return [orderProblem(earlier, later, `created by change ${earlier.zxid}`, `by change ${later.zxid}`)];
  });
}

/** Finds creations that began after another one had ended, but did not get a greater number. */
function lateness(creations: readonly Creation[]): Sketch[] {
  const greatestBefore = trackGreatest(creations, ({ number }) => number);
  return creations
    .toSorted((a, b) => a.invoked - b.invoked)
    .flatMap((creation) => {
      const greatest = greatestBefore(creation.invoked);
      if (greatest === undefined || !(greatest.number >= creation.number)) return [];
      return [orderProblem(greatest, creation, 'created', 'afterwards')];
    });
}

function orderProblem(earlier: Creation, later: Creation, first: string, then: string): Sketch {
  const parent = nameOf('parent', later.call.invoke);
  return {
    title: `Sequential nodes ${earlier.name} and ${later.name} are out of order`,
    explanation:
      `Below ${parent}, ${earlier.name} was ${first}, and ${later.name} ${then}. ` +
      'A later node must have a greater number.',
    operations: entriesOf([earlier.call, later.call]),
    kind: 'sequential nodes out of order',
    sentence: `Node ${earlier.name} was ${first}, and ${later.name} ${then}, which is out of order.`,
    ...sketchCalls(
      'The assigned node names',
      [later.call, `create → ${later.name}`],
      [[earlier.call, `create → ${earlier.name}`]],
    ),
  };
}

/** For each name, the first request to delete it. Requests that certainly failed do not count. */
function deletionsOf(calls: readonly Call[]): Map<string, number> {
  const deletions = new Map<string, number>();
  for (const { invoke, completion } of calls) {
    const name = askedName(invoke);
    if (invoke.f !== 'delete' || completion?.type === 'fail' || name === undefined) continue;
    if (!deletions.has(name)) deletions.set(name, invoke.index);
  }
  return deletions;
}

/** Nodes that are missing from a list of children. Only nodes that no client has asked to delete are checked. */
function missing(calls: readonly Call[], creations: readonly Creation[]): Sketch[] {
  const deletions = deletionsOf(calls);
  const keptUntil = ({ name }: Creation): number => deletions.get(name) ?? Infinity;
  const made = creations.toSorted((a, b) => a.returned - b.returned);
  let position = 0;
  let there: Creation[] = [];
  return calls.flatMap((list) => {
    const { invoke, completion } = list;
    if (invoke.f !== 'children' || completion?.type !== 'ok' || !Array.isArray(completion.value)) return [];
    while (position < made.length && made[position].returned < invoke.index) there.push(made[position++]);
    there = there.filter((creation) => keptUntil(creation) > invoke.index);
    const names = new Set<unknown>(completion.value);
    return there
      .filter((creation) => keptUntil(creation) > completion.index && !names.has(creation.name))
      .map((creation) => missingProblem(creation, list));
  });
}

function missingProblem({ call, name }: Creation, list: Call): Sketch {
  return {
    title: `The sequential node ${name} is missing`,
    explanation:
      `Below ${nameOf('parent', list.invoke)}, ${name} had been created, and no client had asked to delete it. ` +
      'A later list of the children does not show it.',
    operations: entriesOf([call, list]),
    kind: 'sequential node missing',
    sentence: `${subjectOf(list, 'a list')} missed ${name}, which had been created ${earlierWords(call, list)}.`,
    ...sketchCalls(
      'The node, and the list that missed it',
      [list, `list without ${name}`],
      [[call, `create → ${name}`]],
    ),
  };
}

function check(history: History): Verdict {
  const parents = byKey(pairCalls(history)).map((calls) => ({ calls, creations: creationsOf(calls) }));
  const count = parents.reduce((sum, { creations }) => sum + creations.length, 0);
  const problems = parents.flatMap(({ calls, creations }) => [
    ...unnumbered(creations),
    ...disorder(creations),
    ...lateness(creations),
    ...missing(calls, creations),
  ]);
  const verdict = judgeSketches(problems, `${count} sequential nodes`, 'numbered in order and listed');
  return examinedBy(WORDS, history, count, {
    ...verdict,
    details: { nodes: count, problems: problems.length },
  });
}

/** Fails if sequential znodes are numbered out of order, or if `children` omits one. `unknown` if none was created. */
export const sequentialOrder: Checker = {
  name: 'sequential-order',
  applies: (history) => history.some(({ f }) => f === 'create'),
  check,
};
