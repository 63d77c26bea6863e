/**
 * Disturbs a link between real nodes in every way, and checks what the nodes observe. Each disturbance affects that
 * link alone, and ends when it is taken back. Every runtime with real nodes must pass these tests.
 */
import assert from 'node:assert/strict';
import {
  allLinks,
  linkName,
  type Cluster,
  type Link,
  type LinkShape,
} from '../../harness/cluster/cluster.ts';
import {
  countPings,
  type PingCounts,
  hangUp,
  probeConnections,
  probeLinks,
  silentLinks,
} from '../../harness/cluster/probe.ts';
import type { PeerConnections } from '../../harness/node/network/connections.ts';
import { sleep } from '../../harness/base/time.ts';

export const NODES = ['n1', 'n2', 'n3'];

const LINKS = allLinks(NODES);
/** The link to disturb. */
const HURT: Link = { from: 'n1', to: 'n2' };
const OTHERS = LINKS.filter((link) => linkName(link) !== linkName(HURT));

const PINGS = 80;
/** Milliseconds within which a working link carries a ping on a busy machine, even if its sender must reconnect. */
const WORKS_MS = 10_000;
/** Delay of a slow link: longer than ON_TIME_MS, and short enough for the sender to keep its connection. */
const LATE_MS = 300;
/** Longer than a ping takes on the slowest link of these tests. */
const ROUND_MS = 1000;
/** 30 rounds: a link that loses half of its pings carries at least one, except with probability 2^-30. */
const LOSSY_WORKS_MS = 30 * ROUND_MS;
const SILENT_MS = 400;
const ANSWER_MS = 5000;
/** Milliseconds within which an undisturbed link carries a ping on a busy machine. */
const ON_TIME_MS = 150;

/**
 * Registers the tests.
 *
 * @param clusterNow returns the cluster, which is started and undisturbed
 * @param options without `everyShape`, duplicates and delays stand for the other shapes, such as loss and rate
 */
export function itHurtsLinks(clusterNow: () => Cluster, { everyShape = true } = {}): void {
  const itShapes = (title: string, test: () => Promise<void>): void => {
    if (everyShape) it(title, test);
  };

  async function works(links: readonly Link[], withinMs = WORKS_MS): Promise<void> {
    assert.deepEqual((await silentLinks(clusterNow(), links, withinMs, ROUND_MS)).map(linkName), []);
  }

  /**
   * Sends pings on the link until their counts are as expected. Busy nodes may send or count some pings late, so the
   * first counts can be wrong; a fault that is not in force never produces the expected ones.
   */
  async function carries(
    link: Link,
    isSuch: (counts: PingCounts) => boolean,
    waitMs = ROUND_MS,
  ): Promise<void> {
    const deadline = performance.now() + LOSSY_WORKS_MS;
    for (;;) {
      const counts = await countPings(clusterNow(), [link], PINGS, { onTimeMs: ON_TIME_MS, waitMs });
      if (counts.sent > 0 && isSuch(counts)) return;
      assert.ok(performance.now() < deadline, `${linkName(link)}: ${JSON.stringify(counts)}`);
    }
  }

  const isWhole = ({ heard, copies }: PingCounts): boolean => heard === PINGS && copies === PINGS;
  const isPrompt = (counts: PingCounts): boolean => isWhole(counts) && counts.onTime > 0.9 * PINGS;
  const isLate = (counts: PingCounts): boolean => isWhole(counts) && counts.onTime === 0;
  /** Whether this is between 20% and 80% of the pings, as expected of a fault that strikes half of them. */
  const isShare = (count: number): boolean => count > 0.2 * PINGS && count < 0.8 * PINGS;

  async function connections(node: string, peer: string): Promise<PeerConnections> {
    const known = (await probeConnections(clusterNow(), node, ANSWER_MS))?.[peer];
    assert.ok(known !== undefined, `${node} says nothing of ${peer}`);
    return known;
  }

  /** Waits until a node's counts of its connections with a peer meet the condition. */
  async function until(
    node: string,
    peer: string,
    isSuch: (known: PeerConnections) => boolean,
    withinMs = WORKS_MS,
  ): Promise<void> {
    const start = performance.now();
    for (;;) {
      const known = await connections(node, peer);
      if (isSuch(known)) return;
      assert.ok(performance.now() - start < withinMs, `after ${withinMs} ms: ${JSON.stringify(known)}`);
      await sleep(5);
    }
  }

  /** Disturbs the link and checks the effect. Then it ends the disturbance and checks that too. */
  async function disturbed(
    shape: LinkShape,
    seen: () => Promise<void>,
    gone: () => Promise<void>,
  ): Promise<void> {
    const cluster = clusterNow();
    await cluster.links.shape([HURT], shape);
    await works([HURT], LOSSY_WORKS_MS);
    await seen();
    await works(OTHERS);
    await cluster.links.shape([HURT], {});
    await works(LINKS);
    await gone();
  }

  afterEach(async () => {
    await clusterNow().links.shape(LINKS, {});
    await works(LINKS);
  });

  itShapes('should lose a share of the messages until the fault ends', () =>
    disturbed(
      { loss: 0.5 },
      async () => {
        const silences = async (): Promise<number> =>
          (await connections(HURT.from, HURT.to)).out.ended.silent;
        // Lost messages count as acknowledged. Otherwise silence would always end the connection, not only on a busy
        // machine.
        for (let before = NaN, after = await silences(); after !== before; after = await silences()) {
          before = after;
          await carries(HURT, ({ heard }) => isShare(heard));
        }
      },
      () => carries(HURT, isWhole),
    ),
  );

  it('should duplicate a share of the messages until the fault ends', () =>
    disturbed(
      { duplicate: 0.5 },
      () => carries(HURT, ({ heard, copies }) => heard === PINGS && isShare(copies - heard)),
      () => carries(HURT, isWhole),
    ));

  itShapes('should let messages overtake others until the fault ends', () =>
    disturbed(
      { reorder: { share: 0.5, byMs: LATE_MS } },
      () => carries(HURT, (counts) => isWhole(counts) && isShare(counts.onTime)),
      () => carries(HURT, isPrompt),
    ),
  );

  itShapes('should damage messages, which the receiver notices, until the fault ends', () =>
    disturbed(
      { corrupt: 0.5 },
      async () => {
        const before = (await connections(HURT.to, HURT.from)).in.damaged;
        await carries(HURT, ({ heard }) => heard < PINGS);
        const { damaged } = (await connections(HURT.to, HURT.from)).in;
        assert.ok(damaged > before, `${damaged} damaged`);
        assert.equal((await connections('n3', 'n1')).in.damaged, 0);
      },
      () => carries(HURT, isWhole),
    ),
  );

  itShapes('should delay messages until the fault ends', () =>
    disturbed(
      { delayMs: LATE_MS, jitterMs: 50 },
      () => carries(HURT, isLate),
      () => carries(HURT, isPrompt),
    ),
  );

  itShapes('should limit the rate until the fault ends', () =>
    disturbed(
      // A ping takes about 70 bytes.
      { rate: 4000 },
      () => carries(HURT, (counts) => isWhole(counts) && counts.onTime < 0.6 * PINGS, 3 * ROUND_MS),
      () => carries(HURT, isPrompt),
    ),
  );

  itShapes('should delay the news of a closed connection until the fault ends', async () => {
    const cluster = clusterNow();
    const learnsAfter = async (): Promise<number> => {
      await works([HURT]);
      await until(HURT.to, HURT.from, (known) => known.in.open === 1);
      const { opened } = (await connections(HURT.to, HURT.from)).in;
      const begun = performance.now();
      assert.equal(await hangUp(cluster, HURT, ANSWER_MS), true);
      // The next connection is soon there. The end of the old one shows when only one is left.
      await until(HURT.to, HURT.from, (known) => known.in.opened > opened && known.in.open === 1);
      return performance.now() - begun;
    };
    const learnsSoon = async (): Promise<void> => {
      const deadline = performance.now() + WORKS_MS;
      while ((await learnsAfter()) >= 700) assert.ok(performance.now() < deadline, 'it learns of it late');
    };
    await learnsSoon();
    await cluster.links.shape([HURT], { closeMs: 1000 });
    const lateMs = await learnsAfter();
    assert.ok(lateMs >= 950, `${lateMs} ms`);
    await cluster.links.shape([HURT], {});
    await learnsSoon();
  });

  it('should keep a sender from resolving its receiver, but not close open connections', async () => {
    const cluster = clusterNow();
    await cluster.links.shape([HURT], { unresolved: true });
    await works([HURT]);
    assert.equal((await connections(HURT.from, HURT.to)).out.ended.unresolved, 0);
    await cluster.links.reset([HURT]);
    await until(HURT.from, HURT.to, ({ out }) => out.ended.unresolved > 0 && !out.open);
    assert.deepEqual(await probeLinks(cluster, [HURT], SILENT_MS), ['silent']);
    await works(OTHERS);
    await cluster.links.shape([HURT], {});
    await works(LINKS);
  });

  it('should break the open connections of these links only', async () => {
    const cluster = clusterNow();
    await works(LINKS);
    const before = await Promise.all(LINKS.map(({ from, to }) => connections(from, to)));
    await cluster.links.reset([HURT]);
    await until(HURT.from, HURT.to, ({ out }) => out.ended.broken > (before[0]?.out.ended.broken ?? 0));
    await works(LINKS);
    for (const [index, { from, to }] of LINKS.entries()) {
      if (index === 0) continue;
      assert.deepEqual((await connections(from, to)).out, before[index]?.out, `${from}>${to}`);
    }
  });

  it('should break the connections of a disturbed link and of a cut link', async () => {
    const cluster = clusterNow();
    const isBroken = async (): Promise<void> => {
      const { broken } = (await connections(HURT.from, HURT.to)).out.ended;
      await cluster.links.reset([HURT]);
      await until(HURT.from, HURT.to, ({ out }) => out.ended.broken > broken);
    };
    await cluster.links.shape([HURT], { duplicate: 0.5 });
    await works([HURT]);
    await isBroken();
    await cluster.links.shape([HURT], {});
    await works([HURT]);
    await cluster.links.cut([HURT]);
    await isBroken();
    await cluster.links.heal([HURT]);
  });

  it('should break the connections of paused nodes, which notice it when they continue', async () => {
    const cluster = clusterNow();
    for (const node of [HURT.from, HURT.to]) {
      await works([HURT]);
      const { broken } = (await connections(HURT.from, HURT.to)).out.ended;
      await cluster.pause(node);
      await cluster.links.reset([HURT]);
      await cluster.resume(node);
      await until(HURT.from, HURT.to, ({ out }) => out.ended.broken > broken);
    }
  });

  it('should leave connections half open: the receiver forgets them, and the sender times out', async () => {
    const cluster = clusterNow();
    await works(LINKS);
    const [sender, receiver] = [
      (await connections(HURT.from, HURT.to)).out,
      (await connections(HURT.to, HURT.from)).in,
    ];
    await cluster.links.forget([HURT]);
    await until(HURT.to, HURT.from, (known) => known.in.open < receiver.open);
    assert.deepEqual((await connections(HURT.from, HURT.to)).out, sender, 'the sender knows of nothing');
    assert.deepEqual(await probeLinks(cluster, [HURT], 200), ['silent'], 'what it sends goes nowhere');
    await until(HURT.from, HURT.to, ({ out }) => out.ended.silent === sender.ended.silent + 1);
    assert.equal((await connections(HURT.from, HURT.to)).out.ended.broken, sender.ended.broken);
    await works(LINKS);
  });

  it('should disturb, cut and heal the same link independently', async () => {
    const cluster = clusterNow();
    await cluster.links.shape([HURT], { delayMs: LATE_MS });
    await cluster.links.cut([HURT]);
    assert.deepEqual(await probeLinks(cluster, [HURT], SILENT_MS), ['silent']);
    await cluster.links.heal([HURT]);
    await works([HURT]);
    await carries(HURT, isLate);
  });

  it('should keep disturbing links when either end restarts', async () => {
    const cluster = clusterNow();
    await cluster.links.shape([HURT], { delayMs: LATE_MS });
    for (const node of [HURT.from, HURT.to]) {
      await cluster.kill(node);
      await cluster.restart(node);
      await works(LINKS);
      await carries(HURT, isLate);
    }
    await carries({ from: 'n2', to: 'n1' }, isPrompt);
  });

  it('should disturb the links of a paused node as soon as it continues', async () => {
    const cluster = clusterNow();
    await cluster.pause(HURT.from);
    await cluster.links.shape([HURT], { delayMs: LATE_MS });
    await cluster.resume(HURT.from);
    await works([HURT]);
    await carries(HURT, isLate);
    await cluster.pause(HURT.from);
    await cluster.links.shape([HURT], {});
    await cluster.resume(HURT.from);
    await works([HURT]);
    await carries(HURT, isPrompt);
  });
}
