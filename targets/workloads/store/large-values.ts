/**
 * Bursts of large values among small ones. A store must split a burst wherever it gathers values: in batches, for
 * replicas that are behind, in snapshots, and in shards that move. Each burst also has a value that is too large, which
 * the store must refuse.
 *
 * Every second burst is a flood: it is larger than a message may be, and makes a list grow too large. Floods are slow
 * to simulate, so only a run with a time limit above 20 s has them. All large values are soon deleted.
 */
import type { Json } from '../../../harness/base/json.ts';
import type { Invocation } from '../../../harness/client/client.ts';
import {
  cycle,
  defer,
  fromFunction,
  onKey,
  op,
  repeat,
  sequence,
  sleep,
  timeLimit,
  type Generator,
} from '../../../harness/generator/index.ts';
import type { Workload, WorkloadOptions } from '../../../harness/run/target/workload.ts';
import { large } from '../../lib/large-values.ts';
import { VALUE_BYTES_MAX } from '../../lib/sizes.ts';
import { consensus } from '../consensus.ts';
import { readEveryKey, retried } from '../keys.ts';
import { kv } from '../kv.ts';

interface Sizes {
  readonly written: readonly number[];
  readonly appended: readonly number[];
}

const NORMAL: Sizes = { written: [80_000, 80_000, VALUE_BYTES_MAX + 1], appended: [20_000] };
/** These writes exceed the 16 MiB of a message even without the first, which may travel alone. */
const FLOOD: Sizes = { written: Array<number>(10).fill(1_900_000), appended: [1_100_000, 1_100_000] };
/** The first burst comes at a random time in this range, so that it coincides with different faults. */
const FIRST_MS = [700, 3000] as const;
/** Clients rest before a burst. They then catch up with their rate, so its values are sent at once. */
const REST_MS = 300;
const KEPT_MS = 1200;
const BETWEEN_MS = 20_000;
/** Small operations go to this many keys at a time, and move on after this many operations on each. */
const SMALL = { keys: 4, operations: 25 };

const inTurn = (operations: readonly Invocation[]): Generator =>
  fromFunction((index) => operations.at(index));

/** The operations of a burst, and those that follow it a little later. `name` is unique in the run. */
type CreateBurst = (name: number, sizes: Sizes) => { burst: Invocation[]; after: Invocation[] };

/** Alternates bursts with reads and updates of small values. `f` is the function that updates. */
function inBursts(
  f: string,
  { timeLimitMs = Infinity }: WorkloadOptions,
  createBurst: CreateBurst,
): Generator {
  const small = defer(({ time }) =>
    fromFunction((index, { random }) => {
      const key = `${time}/${Math.floor(index / SMALL.keys / SMALL.operations)}/${random.int(SMALL.keys)}`;
      return random.chance(0.5) ? { f: 'read', key, value: null } : { f, key, value: index };
    }),
  );
  const round = (sizes: Sizes): Generator =>
    defer(({ time }) => {
      const { burst, after } = createBurst(time, sizes);
      return sequence(
        sleep(REST_MS),
        inTurn(burst),
        timeLimit(KEPT_MS, small),
        inTurn(after),
        timeLimit(BETWEEN_MS, small),
      );
    });
  return sequence(
    defer(({ random }) => timeLimit(random.between(...FIRST_MS), small)),
    cycle(sequence(round(NORMAL), round(timeLimitMs > BETWEEN_MS ? FLOOD : NORMAL))),
  );
}

/** A fault may hit the only large append and the few deletes of a short run. So they are repeated after the faults. */
const finalOperations = onKey(
  'last',
  sequence(
    retried(fromFunction((index) => ({ f: 'append', value: [large(`last/${index}`, NORMAL.appended[0])] }))),
    ...['read', 'delete', 'read'].map((f) => retried(repeat(op(f)))),
  ),
);

/** Each chunk of a snapshot takes a round trip, so shorter ones would keep a replica behind for many seconds. */
const CHUNKS = { least: 8192, most: 65_536 };

/**
 * @param keyOf the keys of the large values, for a store that spreads keys and should get these in one place
 * @param prefix such as `raft.`, if the target nests the options of its log
 */
export function largeValuesUnder(keyOf: (index: number) => Json, prefix = ''): Workload {
  const createBurst: CreateBurst = (name, { written, appended }) => {
    const writes = written.map((bytes, at) => ({
      f: 'write',
      key: keyOf(at + 1),
      value: large(`${name}/${at}`, bytes),
    }));
    // Each element is a list, because the model would join texts.
    const appends = appended.map((bytes, at) => ({
      f: 'append',
      key: keyOf(0),
      value: [large(`${name}/${at}`, bytes)],
    }));
    const keys = [keyOf(0), ...writes.map(({ key }) => key)];
    const after = ['read', 'delete'].flatMap((f) => keys.map((key) => ({ f, key, value: null })));
    return { burst: [...writes, ...appends], after };
  };
  const { read, write, append } = kv.operations;
  return {
    ...kv,
    name: 'large-values',
    summary: 'write bursts of values of up to 2 MB among small values; the history must be linearizable',
    operations: { read, write, append, delete: '{ key } removes the value' },
    mayFail: ['append', 'delete'],
    searchOptions: { [`${prefix}snapshotChunk`]: CHUNKS },
    generator: (options) => inBursts('write', options, createBurst),
    finalGenerator: ({ keys }) => sequence(readEveryKey(keys), finalOperations),
  };
}

export const largeValues = largeValuesUnder((index) => `large ${index}`);

const PART_BYTES = 5000;

/** The large values compete in two instances only, because the chosen ones stay for ever. */
export const largeProposals: Workload = {
  ...consensus,
  name: 'large-proposals',
  summary:
    'propose bursts of values of up to 2 MB among small values; each consensus instance must choose one proposed value',
  generator: (options) =>
    inBursts('propose', options, (name, { written }) => {
      const keys = [`${name}/one`, `${name}/other`];
      const burst = written.map((bytes, at) => ({
        f: 'propose',
        key: keys[at % 2],
        value: large(`${name}/${at}`, bytes),
      }));
      const reads = keys.map((key) => ({ f: 'read', key, value: null }));
      const nested = { parts: [large(`${name}/part`, PART_BYTES)] };
      return { burst, after: [...reads, { f: 'propose', key: `${name}/nested`, value: nested }] };
    }),
};
