/** Operations whose values come from fast-check arbitraries. The target's invariants are their only check. */
import type * as fc from 'fast-check';
import type * as generator from 'pure-rand/generator/xorshift128plus';
import { invariants } from '../../../checkers/standard/invariants.ts';
import { UsageError } from '../../../harness/base/errors.ts';
import type { Json } from '../../../harness/base/json.ts';
import { fromFunction } from '../../../harness/generator/index.ts';
import type { Workload } from '../../../harness/run/target/workload.ts';

const RATE = 100;

/** Packages are loaded on demand, because every process of a test imports all workloads, even a node without them. */
const load = (name: string): unknown =>
  // oxlint-disable-next-line no-restricted-globals -- generators run in the harness, and never in a node
  process.getBuiltinModule('node:module').createRequire(import.meta.url)(name);

export function requireArbitraries(where: string, arbitraries: object): void {
  const entries = Object.entries<{ generate?: unknown } | undefined>({ ...arbitraries });
  // The user's copy of fast-check may be another major version, so neither its type nor `instanceof` would do.
  const invalid = entries.find(([, arbitrary]) => typeof arbitrary?.generate !== 'function');
  if (entries.length > 0 && invalid === undefined) return;
  const place = invalid === undefined ? where : `${where}: ${invalid[0]}`;
  throw new UsageError(
    `${place}: expected an arbitrary of fast-check for each operation, ` +
      'such as { buy: fc.integer({ min: 1, max: 3 }) }',
  );
}

/**
 * Creates a workload from fast-check arbitraries, with one arbitrary for each operation. Each operation gets a value
 * from its arbitrary, as JSON, and a `key` that no other operation has, which can serve as the id of a request. The
 * target needs `invariants`.
 * @example
 * import * as fc from 'fast-check';
 * export default defineTarget({
 *   name: 'shop',
 *   system: app({ uses: { db: postgres() }, image: 'shop', env: ({ db, port }) => ({ DB: db.url, PORT: port }) }),
 *   client: { buy: ({ post, value }) => post('http', '/orders', value) },
 *   workloads: [randomOperations({ buy: fc.record({ amount: fc.integer({ min: 1, max: 3 }) }) })],
 *   invariants: { 'never oversold': 'SELECT * FROM item WHERE stock < 0' },
 * });
 */
export function randomOperations(
  arbitraries: Readonly<Record<string, { generate(...given: never[]): unknown }>>,
  name = 'random',
): Workload {
  requireArbitraries('randomOperations', arbitraries);
  const names = Object.keys(arbitraries);
  return {
    name,
    summary: `${names.join(', ')} with random values; the invariants must hold`,
    operations: Object.fromEntries(
      names.map((f) => [f, '{ key, value } with a unique key and a random value']),
    ),
    rate: RATE,
    generator() {
      const { Random } = load('fast-check') as typeof fc;
      const { xorshift128plus } = load('pure-rand/generator/xorshift128plus') as typeof generator;
      return fromFunction((index, { random }) => {
        const f = random.pick(names);
        const arbitrary = arbitraries[f] as fc.Arbitrary<unknown>;
        // fast-check's `sample` is asynchronous. This gives its first value for the seed, without a bias.
        const source = xorshift128plus(random.int(2 ** 31));
        source.jump();
        const { value } = arbitrary.generate(new Random(source), undefined);
        return { f, key: `op${index}`, value: JSON.parse(JSON.stringify(value ?? null)) as Json };
      });
    },
    checkers: [invariants],
  };
}
