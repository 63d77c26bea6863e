/**
 * Tries every fault family in real containers. Each kind that Docker supports must be confirmed by its probes after the
 * injection, and again after it has healed. Kinds that differ only in the nodes that they aim at use the same code on
 * every runtime (nemesis/common/aim.ts), so one of them is enough.
 *
 * Families run side by side on two clusters, because most of the time is spent waiting. As in a test, a probe that does
 * not confirm its fault may look again.
 */
import assert from 'node:assert/strict';
import type { ClusterPlan } from '../../../harness/cluster/cluster.ts';
import { dockerRuntime } from '../../../harness/programs/docker/runtime.ts';
import { supportedKinds, type FaultFamily, type FaultLedger } from '../../../harness/cluster/fault.ts';
import { createLedger } from '../../../harness/cluster/ledger.ts';
import { moduleBeside } from '../../../harness/base/module-url.ts';
import { AIMS } from '../../../nemesis/common/aim.ts';
import { faults } from '../../../nemesis/index.ts';
import { roster } from '../../fixtures/targets/roster-target.ts';
import { DEADLINE_MS } from '../../support/until.ts';
import { requireDocker } from './engine.ts';
import { fixtureOf, type Fixture } from './fixture.ts';
import { tryOut, type Trial } from './trial.ts';
import { sized } from '../../support/size.ts';

const NODES = ['n1', 'n2', 'n3'];
/** In a ring of three nodes every node sees all others. */
const FOUR = [...NODES, 'n4'];
/** Milliseconds between two writes, so that nodes have data on their disks and pass their fail points. */
const WRITE_EVERY_MS = 200;
/** Clusters that run at the same time. */
const AT_ONCE = 2;

const module = (path: string): string => moduleBeside(import.meta.url, path);
const echo = { nodes: NODES, nodeModule: module('../../fixtures/nodes/echo-node') };
const raft = { nodes: NODES, nodeModule: module('../../../targets/raft/node') };

/** Families that run on one cluster, one after the other. */
interface Group {
  readonly name: string;
  readonly plan: Partial<ClusterPlan> & Pick<ClusterPlan, 'nodes'>;
  readonly has: (family: FaultFamily) => boolean;
}

const of =
  (...names: string[]) =>
  ({ name }: FaultFamily): boolean =>
    names.includes(name);

/**
 * A family belongs to the first group that lists it. The last group also gets families that no group lists. In this
 * order, the two longest groups, `leaders` and `nodes`, do not wait for one another.
 */
const GROUPS: readonly Group[] = [
  { name: 'leaders', plan: { ...raft, versions: { current: raft.nodeModule } }, has: of('hunt', 'scenario') },
  {
    name: 'members',
    plan: { nodes: NODES, nodeModule: module('../../fixtures/nodes/roster-node'), spares: ['n4'] },
    has: of('membership'),
  },
  {
    name: 'links',
    plan: { ...echo, nodes: FOUR },
    has: of('partition', 'slow-link', 'packets', 'connections', 'clients'),
  },
  { name: 'nodes', plan: echo, has: () => true },
];
/** After a failed operation, a node cannot use its disk until it restarts (harness/node/durable-file.ts). */
const LAST = of('disk');

/** The trials of one group. */
class Trials {
  readonly families: readonly FaultFamily[];
  readonly #fixture: Fixture;
  readonly #ended = new AbortController();
  readonly #trials = new Map<string, Promise<Trial>>();

  constructor({ plan }: Group, families: readonly FaultFamily[]) {
    this.families = families;
    this.#fixture = fixtureOf(plan);
  }

  kinds(family: FaultFamily): string[] {
    const isAim = (kind: string): boolean => Object.hasOwn(AIMS, kind) && kind !== 'one';
    const kinds = supportedKinds(family, dockerRuntime.abilities).filter((kind) => !isAim(kind));
    return sized({ quick: kinds.slice(0, 1), full: kinds });
  }

  /** Runs all trials after `others` have settled. Callers get single results from `outcome`. */
  start(others: Promise<unknown>): Promise<unknown> {
    const { cluster } = this.#fixture;
    const ledger = createLedger(cluster, roster);
    let last: Promise<unknown> = others.then(() => cluster.start());
    for (const node of cluster.nodes) void this.#write(node, last);
    for (const family of this.families) {
      for (const kind of this.kinds(family)) {
        const trial = last.then(async () => {
          await this.#settle(ledger);
          return tryOut(family, kind, ledger);
        });
        // The next trial also runs if this one fails.
        last = trial.catch(() => undefined);
        this.#trials.set(`${family.name}:${kind}`, trial);
        trial.catch(() => undefined);
      }
    }
    return last;
  }

  outcome(family: FaultFamily, kind: string): Promise<Trial> {
    return this.#trials.get(`${family.name}:${kind}`) ?? Promise.reject(new Error('not tried'));
  }

  async stop(): Promise<void> {
    this.#ended.abort();
    await this.#fixture[Symbol.asyncDispose]();
  }

  /** Waits until a leader is found, if the target has leaders. */
  async #settle(ledger: FaultLedger): Promise<void> {
    const deadline = performance.now() + DEADLINE_MS;
    while ((await ledger.leader()) === undefined) {
      assert.ok(performance.now() < deadline, 'nobody leads');
      await ledger.cluster.time.sleep(100);
    }
  }

  async #write(node: string, started: Promise<unknown>): Promise<void> {
    const { cluster } = this.#fixture;
    await started.catch(() => undefined);
    for (let value = 0; !this.#ended.signal.aborted; value++) {
      await cluster.call(node, 'write', { value }, 1000);
      await cluster.time.sleep(WRITE_EVERY_MS);
    }
  }
}

describe('nemesis in containers', () => {
  const groups = GROUPS.map((group, index) => {
    const earlier = GROUPS.slice(0, index);
    const own = faults.filter((family) => group.has(family) && !earlier.some((other) => other.has(family)));
    const families = [...own.filter((family) => !LAST(family)), ...own.filter(LAST)];
    return { name: group.name, trials: new Trials(group, families) };
  });

  before(requireDocker);
  before(() => {
    const begun: Promise<unknown>[] = [];
    for (const [index, { trials }] of groups.entries())
      begun.push(trials.start(begun[index - AT_ONCE] ?? Promise.resolve()));
  });
  after(async () => {
    await Promise.all(groups.map(({ trials }) => trials.stop()));
  });

  for (const { name, trials } of groups) {
    describe(name, () => {
      for (const family of trials.families) {
        for (const kind of trials.kinds(family)) {
          it(`should confirm ${family.name}:${kind}, and confirm its end`, async () => {
            const { description, held, healed } = await trials.outcome(family, kind);
            assert.equal(held.confirmed, true, `${description}: ${held.evidence}`);
            assert.equal(healed.confirmed, true, `${description}, healed: ${healed.evidence}`);
          });
        }
      }
    });
  }
});
