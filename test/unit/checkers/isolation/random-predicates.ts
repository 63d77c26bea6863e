/**
 * Small random histories with predicate reads, insertions and deletions. Like those of random-transactions.ts, they
 * begin as an execution in which each transaction sees all, a prefix or some of the earlier ones. Then a few reads see
 * another version of a key: any that some transaction wrote, none, or an invented one.
 */
import type { Json } from '../../../../harness/base/json.ts';
import type { Random } from '../../../../harness/base/random.ts';
import type { Operation } from '../../../../harness/history/operation.ts';
import { isRead, isWrite, type Step } from '../../../support/isolation/committed.ts';
import { orderCommits, plan, SIGHTS, toHistory, type Planned } from './random-transactions.ts';
import { matches } from '../../../support/isolation/version-sets.ts';

const COUNTS = [2, 3, 3, 4, 4, 5];
const KEYS = ['x', 'y', 'z'];
const INVENTED = 99;

type State = Readonly<Record<string, Json>>;

function stepsFrom(random: Random, keys: readonly string[]): () => Step[] {
  // Values that repeat make reads ambiguous, and so do keys that change again and again.
  const repeats = random.chance(0.15);
  const changesOnce = random.chance(0.3);
  const changed = new Set<string>();
  let latest = 1;
  const read = (): Step => {
    if (random.chance(0.35)) return ['r', random.pick(keys), null];
    return [
      'rp',
      random.pick<Json>(['true', ['mod', 2, random.int(2)], ['=', random.int(latest + 2)]]),
      null,
    ];
  };
  const write = (): Step => {
    const key = random.pick(keys);
    if (changesOnce && changed.has(key)) return read();
    changed.add(key);
    if (random.chance(0.3)) return ['delete', key, null];
    return [random.pick(['w', 'insert']), key, repeats ? random.int(3) : ++latest];
  };
  const shapes = random.pick([
    [[read, write]],
    [[read], [read, read], [write], [write, write]],
    [[read, write], [write, write], [read], [read, write, write], [write, read], [read, read, write]],
    [
      [read, write, read],
      [write, write, read],
      [write, read, write],
      [read, read],
    ],
  ]);
  return () => random.pick(shapes).map((make) => make());
}

const applied = (state: State, steps: readonly Step[]): State => ({
  ...state,
  ...Object.fromEntries(steps.filter(isWrite).map(([, key, value]) => [key, value])),
});

export function randomPredicates(random: Random): Operation[] {
  const keys = KEYS.slice(0, random.pick([1, 2, 2, 2, 3]));
  const hasInit = random.chance(0.8);
  const initial = Object.fromEntries(
    keys.filter(() => hasInit && random.chance(0.75)).map((key) => [key, random.int(2)]),
  );
  const planned = plan(random, stepsFrom(random, keys), COUNTS);
  const commits = orderCommits(planned, random);
  const look = random.pick(SIGHTS);
  const looksAgain = random.chance(0.3);
  const mistakes = random.pick([0, 0, 0.1, 0.3]);
  const mistaken = (state: State): State => {
    const key = random.pick(keys);
    const written = planned.flatMap(({ steps }) => steps.filter((step) => isWrite(step) && step[1] === key));
    const values = [null, initial[key] ?? null, ...written.map(([, , value]) => value)];
    return { ...state, [key]: random.chance(0.05) ? INVENTED : random.pick(values) };
  };
  const answer = (transaction: Planned): Step[] => {
    const earlier = commits.slice(0, commits.indexOf(transaction));
    let sight = look(earlier, random);
    return transaction.steps.map((step, at) => {
      if (!isRead(step)) return step;
      if (looksAgain) sight = look(earlier, random);
      const right = applied(initial, [
        ...sight.flatMap(({ steps }) => steps),
        ...transaction.steps.slice(0, at),
      ]);
      const state = random.chance(mistakes) ? mistaken(right) : right;
      const [f, of] = step;
      if (f === 'r') return [f, of, state[of as string] ?? null];
      const predicate = random.chance(mistakes / 10) ? 'true' : of;
      return [
        f,
        of,
        Object.fromEntries(Object.entries(state).filter(([, value]) => matches(predicate, value))),
      ];
    });
  };
  const history = toHistory(planned, answer, hasInit ? initial : undefined);
  const hasSearch = history.some(
    ({ type, f, value }) => type === 'ok' && f === 'txn' && (value as Step[]).some(([g]) => g === 'rp'),
  );
  return hasSearch ? history : randomPredicates(random);
}
