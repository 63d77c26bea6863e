import assert from 'node:assert/strict';
import type { Ambush } from '../../../../harness/node/fault-state.ts';
import { Moments } from '../../../../harness/node/moments.ts';
import type { NodeContext } from '../../../../harness/node/program.ts';

/** A started program that waits in this ambush. */
function waiting(ambush: Partial<Ambush>): { send(type: string, atMs?: number): void; log: string[] } {
  const log: string[] = [];
  let now = 0;
  const moments = new Moments({ now: () => now, die: (moment) => void log.push(moment) });
  const { network } = moments.watch({ network: { send: () => log.push('left') } } as unknown as NodeContext);
  moments.started({ status: () => ({}) });
  moments.lay({ on: ['send'], meanMs: 0, later: 0, torn: false, seed: '1', ...ambush });
  return {
    log,
    send(type, atMs = now) {
      now = atMs;
      network.send('n2', { type });
    },
  };
}

describe('moments', () => {
  it('should end a node in the middle of a broadcast, but only if it waits for messages', () => {
    const [sender, other] = [waiting({ later: 1 }), waiting({ on: ['answer'] })];
    for (const node of [sender, other]) for (let peer = 0; peer < 3; peer++) node.send('vote');
    assert.deepEqual(sender.log, ['left', 'left', 'sent vote']);
    assert.deepEqual(other.log, ['left', 'left', 'left']);
  });

  it('should survive the moments that the ambush excepts, and die at the next other one', () => {
    const node = waiting({ except: ['sent ping'] });
    for (const type of ['ping', 'ping', 'vote']) node.send(type);
    assert.deepEqual(node.log, ['left', 'left', 'left', 'sent vote']);
  });

  it('should end a node whose message leaves before its write is synced, and no node that syncs first', async () => {
    const listDeaths = async (program) => {
      const deaths = [];
      const moments = new Moments({ now: () => 0, die: (moment) => deaths.push(moment) });
      const { disk, network } = moments.watch({
        network: { send() {} },
        disk: { append() {}, async sync() {} },
      });
      moments.started({ status: () => ({}) });
      moments.lay({ on: ['unsynced'], meanMs: 0, later: 0, torn: true, seed: '1' });
      for (const call of program)
        await (call === 'send' ? network.send('n2', { type: 'ack' }) : disk[call]('log'));
      return deaths;
    };
    assert.deepEqual(await listDeaths(['append', 'send', 'sync']), ['sent ack']);
    assert.deepEqual(await listDeaths(['send', 'append', 'sync']), ['appended to log']);
    assert.deepEqual(await listDeaths(['append', 'sync', 'send']), []);
  });

  it('should choose a rare moment about as often as one that comes fifty times as often', () => {
    let rare = 0;
    for (let seed = 0; seed < 100; seed++) {
      const node = waiting({ meanMs: 200, seed: String(seed) });
      for (let ms = 1; (node.log.at(-1) ?? 'left') === 'left'; ms++)
        node.send(ms % 50 === 0 ? 'rare' : 'hot', ms);
      if (node.log.at(-1) === 'sent rare') rare++;
    }
    assert.ok(rare > 30 && rare < 70, `${rare} of 100`);
  });
});
