/**
 * The commands that set up the kernel's queues. Their effect was checked on a kernel with netem; see netem.ts for what
 * it must be.
 */
import assert from 'node:assert/strict';
import { queuedPart, createQueueScript, unqueuedPart } from '../../../../../harness/programs/docker/netem.ts';

const LINK = { ip: '10.0.0.2', position: 1 };

describe('docker queues', () => {
  it('should create a class for each peer, with a filter for the messages to that peer', () => {
    assert.deepEqual(
      createQueueScript([{ ...LINK, shape: { delayMs: 100, jitterMs: 40 } }], true).split('\n'),
      [
        'tc qdisc replace dev eth0 root handle 1: htb default 0 direct_qlen 50000',
        'tc class add dev eth0 parent 1: classid 1:2 htb rate 10gbit burst 15k quantum 60000',
        'tc filter add dev eth0 parent 1: protocol ip prio 2 u32 match ip dst 10.0.0.2/32 match ip protocol 6 0xff ' +
          'match ip dport 7000 0xffff flowid 1:2',
        'tc qdisc replace dev eth0 parent 1:2 handle 101: netem limit 50000 delay 120000us 20000us rate 0bit',
      ],
    );
  });

  it('should only change the parameters afterwards, and set all of them', () => {
    assert.equal(
      createQueueScript([{ ...LINK, shape: { rate: 50_000 } }], false),
      'tc qdisc replace dev eth0 parent 1:2 handle 101: netem limit 50000 delay 0us 0us rate 400000bit',
    );
    assert.equal(
      createQueueScript([{ ...LINK, shape: {} }], false),
      'tc qdisc replace dev eth0 parent 1:2 handle 101: netem limit 50000 delay 0us 0us rate 0bit',
    );
  });

  it('should apply the part of a shape that the kernel supports, and leave the rest', () => {
    const [queued, rest] = [
      { delayMs: 1, jitterMs: 2, rate: 3 },
      { loss: 0.1, closeMs: 4, unresolved: true },
    ];
    assert.deepEqual(
      [queuedPart({ ...queued, ...rest }), unqueuedPart({ ...queued, ...rest })],
      [queued, rest],
    );
    assert.deepEqual([queuedPart(rest), unqueuedPart(queued)], [{}, {}]);
  });
});
