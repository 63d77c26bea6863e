/** The order and time in which simulated nodes handle events. Whole nodes are paused in test/integration/sim. */
import assert from 'node:assert/strict';
import { createSubject } from '../../../../harness/simulator/event-queue.ts';
import { EventLoop } from '../../../../harness/simulator/event-loop.ts';
import { World } from '../../../../harness/simulator/world.ts';
import { NANOS_PER_MS } from '../../../../harness/base/time.ts';

/** An event loop whose code records when it ran. */
class Node {
  readonly world = new World('1');
  readonly loop = new EventLoop({
    world: this.world,
    random: this.world.place('node'),
    subject: createSubject('node'),
    run: (code) => code(),
  });
  readonly ran: string[] = [];

  take(what: string, cause: 'timer' | 'io' = 'io'): void {
    this.loop.take(cause, () => this.ran.push(`${what}@${Math.round(this.world.now / NANOS_PER_MS)}`));
  }

  /** Everything that has run by this time. */
  async by(ms: number): Promise<string[]> {
    await this.world.time.sleep(ms - this.world.now / NANOS_PER_MS);
    return this.ran;
  }
}

describe('simulator: event loop', () => {
  it('should handle everything at once unless the node is slow', async () => {
    const node = new Node();
    node.take('a');
    node.take('b');
    assert.deepEqual(await node.by(1), ['a@0', 'b@0']);
  });

  it('should handle one event after another if the node is slow, each for the same time', async () => {
    const node = new Node();
    node.loop.slow(10);
    for (const what of ['a', 'b', 'c']) node.take(what);
    assert.deepEqual(await node.by(25), ['a@10', 'b@20']);
    await node.by(50);
    node.take('d');
    assert.deepEqual(await node.by(100), ['a@10', 'b@20', 'c@30', 'd@60']);
  });

  it('should catch up when the node is no longer slow', async () => {
    const node = new Node();
    node.loop.slow(10);
    for (const what of ['a', 'b', 'c', 'd']) node.take(what);
    await node.by(15);
    node.loop.slow(0);
    assert.deepEqual(await node.by(50), ['a@10', 'b@15', 'c@15', 'd@15']);
  });

  it('should stop in the middle of an event when paused, and start it again later', async () => {
    const node = new Node();
    node.loop.slow(10);
    node.take('a');
    node.take('b');
    await node.by(15);
    node.loop.pause();
    assert.deepEqual(await node.by(100), ['a@10']);
    node.loop.resume();
    assert.deepEqual(await node.by(200), ['a@10', 'b@110']);
  });

  it('should handle timers and messages alike if there is too much to do', async () => {
    const node = new Node();
    node.loop.slow(1);
    for (let count = 0; count < 50; count++) {
      node.take('t', 'timer');
      node.take('i', 'io');
    }
    const early = (await node.by(40)).map((entry) => entry[0]);
    assert.ok(early.filter((what) => what === 't').length > 10);
    assert.ok(early.filter((what) => what === 'i').length > 10);
  });

  it('should never handle events of a dead incarnation, not even the one under way', async () => {
    const node = new Node();
    node.loop.slow(10);
    node.take('a');
    node.take('b');
    await node.by(5);
    node.loop.reset();
    node.take('c');
    assert.deepEqual(await node.by(100), ['c@15'], 'it is as slow in its next life');
  });
});
