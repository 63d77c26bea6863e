/** The checkers of streams, queues and idempotent requests. Each rejected history stands beside its mended twin. */
import assert from 'node:assert/strict';
import { delivery, idempotence, streamOrder } from '../../../../checkers/index.ts';
import { drawn } from '../drawn.ts';
import { alone, history, type Entry } from '../histories.ts';

const ended = (type, f, value = null): Entry[] => [
  [9, 'invoke', f, value],
  [9, type, f, value],
];
const verdictOf = (checker, parts) =>
  checker.check(history(...parts.flat()), { logs: {}, timeoutMs: 10_000 });

/** `true`, `unknown`, or the kinds of the problems. */
function outcome(checker, ...parts) {
  const { valid, problems } = verdictOf(checker, parts);
  return valid === false ? problems.map(({ kind }) => kind).join() : valid;
}

describe('idempotence', () => {
  const judge = (...parts) => outcome(idempotence, ...parts);
  const request = (amount) => alone(0, 'request', amount);
  const read = (total) => alone(1, 'read', null, total);
  const final = (total) => alone(1, 'read', 'final', total);
  const retried = [...ended('info', 'request', 10), ...request(10)];

  it('should show a repeated effect by a request, its repeat and a read', () => {
    assert.equal(judge(request(1), retried, final(11)), true);
    const [problem] = verdictOf(idempotence, [request(1), retried, read(21)]).problems;
    assert.equal(
      problem.sentence,
      'Read by process 1 returned 21, but the requests add up to 11; request 10 had been sent 2 times.',
    );
    assert.deepEqual(drawn(problem.figures[0]), [
      'process 9 | request 10 → ?',
      'process 0 | request 10',
      'process 1 | !read → 21',
    ]);
  });

  it('should let only a final read prove a loss', () => {
    assert.equal(judge(retried, read(0), final(10)), true);
    assert.equal(judge(retried, read(10), final(0)), 'lost effect');
  });

  it('should allow the effect of an unknown request, but not that of a refused one', () => {
    assert.equal(judge(ended('info', 'request', 1), read(1)), 'unknown');
    assert.equal(judge(ended('fail', 'request', 1), read(1)), 'unexpected effect');
  });

  it('should pass nothing without a repeat, an exact total and a final read', () => {
    assert.equal(judge(request(10), request(10), final(10)), true);
    assert.equal(judge(request(10), final(10)), 'unknown');
    assert.equal(judge(ended('fail', 'request', 10), request(10), final(10)), 'unknown');
    assert.equal(judge(retried, ended('info', 'request', 100), final(10)), 'unknown');
    assert.equal(judge(retried, read(10)), 'unknown');
  });

  it('should pass nothing while another key is unread', () => {
    const other = (entries) => entries.map((entry) => [...entry, { key: 2 }]);
    assert.equal(judge(retried, final(10), other(request(1)), other(final(1))), true);
    assert.equal(judge(retried, final(10), other(request(1))), 'unknown');
  });

  it('should fail an answer that is no number, and say nothing else about it', () => {
    assert.equal(judge(retried, read(null), final(10)), true);
    assert.equal(judge(retried, read('10'), final(10)), 'malformed answer');
    assert.equal(judge(retried, final({})), 'malformed answer');
  });
});

describe('stream-order', () => {
  const judge = (...parts) => outcome(streamOrder, ...parts);
  const publish = (...messages) => messages.flatMap((message) => alone(0, 'publish', message));
  const scan = (...messages) => alone(1, 'scan', null, messages);
  const final = (...messages) => alone(1, 'scan', 'final', messages);
  const unknown = ended('info', 'publish', 7);

  it('should allow stale reads, but no loss in the end', () => {
    assert.equal(judge(publish(1, 2), scan(1, 2), scan(), final(1, 2)), true);
    assert.equal(judge(publish(1, 2), final(1)), 'lost message');
  });

  it('should keep an unknown publish only once it was read', () => {
    assert.equal(judge(publish(1), unknown, final(1)), true);
    assert.equal(judge(publish(1), unknown, scan(1, 7), final(1)), 'lost message');
  });

  it('should order a message only after those that were acknowledged before it', () => {
    assert.equal(judge(unknown, publish(1), final(1, 7)), true);
    assert.equal(judge(publish(7, 1), final(1, 7)), 'reordered message');
  });

  it('should reject reads that disagree, and reads with gaps', () => {
    assert.equal(judge(unknown, publish(1), scan(7, 1), final(7, 1)), true);
    assert.equal(judge(unknown, publish(1), scan(7, 1), final(1, 7)), 'diverging read');
    assert.equal(judge(publish(1, 2), scan(2), final(1, 2)), 'diverging read');
  });

  it('should reject a message that is stored twice, or was refused', () => {
    assert.equal(judge(publish(1), unknown, final(1, 7)), true);
    assert.equal(judge(publish(1), unknown, final(1, 7, 7)), 'duplicated message');
    assert.equal(judge(publish(1), ended('fail', 'publish', 7), final(1, 7)), 'unexpected message');
  });

  it('should pass nothing without an acknowledged message and a final read', () => {
    assert.equal(judge(unknown, final(7)), 'unknown');
    assert.equal(judge(publish(1), scan(1)), 'unknown');
  });

  it('should show how a read differs, and blame the one that skips or repeats a message', () => {
    const blamed = (...reads) =>
      verdictOf(streamOrder, [publish(1, 2, 3), ...reads]).problems.map(({ labels, culprit }) =>
        labels[culprit].replace('scan: the result ', ''),
      );
    assert.deepEqual(blamed(final(1, 3)), ['lacks 2']);
    assert.deepEqual(blamed(final(1, 3, 2)), ['has 2 after 3']);
    for (const order of ['slice', 'toReversed']) {
      assert.deepEqual(blamed(...[scan(1, 3), scan(1, 2, 3)][order]()), ['has 3 as message 2']);
      assert.deepEqual(blamed(...[scan(1, 1, 2), scan(1, 2)][order]()), [
        'has 1 as messages 1 and 2',
        'has 1 as message 2',
      ]);
    }
  });

  it('should want each message in every final read', () => {
    assert.equal(judge(publish(1, 2), final(1, 2), final(1, 2)), true);
    assert.equal(judge(publish(1, 2), final(1), final(1), final(1, 2)), 'lost message');
  });

  it('should fail an answer that is no list of numbers', () => {
    const after = (answer) => judge(publish(1), alone(1, 'scan', null, answer), final(1));
    assert.deepEqual([null, [1]].map(after), [true, true]);
    assert.deepEqual([1, ['1'], [1, null]].map(after), Array(3).fill('malformed answer'));
  });
});

describe('delivery', () => {
  const enqueue = (...messages) => messages.flatMap((message) => alone(0, 'enqueue', message));
  const dequeue = (answer) => alone(1, 'dequeue', null, answer);
  const drained = alone(1, 'dequeue', 'final', null);

  describe('without acks', () => {
    const judge = (...parts) => outcome(delivery(), ...parts);

    it('should let only the final dequeue prove that a queue is empty', () => {
      assert.equal(judge(enqueue(1), dequeue(null), dequeue(1), drained), true);
      assert.equal(judge(enqueue(1, 2), dequeue(1), dequeue(null)), 'unknown');
      assert.equal(judge(enqueue(1, 2), dequeue(1), drained), 'lost message');
    });

    it('should excuse one message for each unknown dequeue, and not count it as judged', () => {
      const unknown = ended('info', 'dequeue');
      const { valid, summary } = verdictOf(delivery(), [enqueue(1, 2), dequeue(1), unknown, drained]);
      assert.equal(valid, true);
      assert.match(
        summary,
        /^1 enqueued message \(and 1 missing, possibly consumed by operations with unknown outcomes\) under 1 key/,
      );
      assert.equal(judge(enqueue(1, 2), unknown, drained), 'lost message,lost message');
      assert.equal(judge(enqueue(1), unknown, drained), 'unknown');
    });

    it('should pass nothing if unknown dequeues could hide the loss of most messages', () => {
      const after = (unknowns) =>
        verdictOf(delivery(), [
          enqueue(1, 2, 3, 4),
          ...[1, 2, 3].map(dequeue),
          ...Array(unknowns).fill(ended('info', 'dequeue')),
          drained,
        ]);
      assert.deepEqual([after(2).valid, after(3).valid], [true, 'unknown']);
      assert.match(after(9).summary, /could hide the loss of 4 of 4 messages/);
    });

    it('should allow a second delivery only at least once', () => {
      const twice = [enqueue(1), dequeue(1), dequeue(1), drained];
      assert.equal(outcome(delivery({ atLeastOnce: true }), ...twice), true);
      assert.equal(judge(...twice), 'duplicated message');
    });

    it('should reject a message whose enqueue was refused', () => {
      const after = (type) => judge(enqueue(1), ended(type, 'enqueue', 2), dequeue(1), dequeue(2), drained);
      assert.deepEqual([after('info'), after('fail')], [true, 'unexpected message']);
    });
  });

  describe('with acks', () => {
    const judge = (...parts) => outcome(delivery({ acks: true }), ...parts);
    const [first, again] = ['a', 'b'].map((receipt) => ({ message: 1, receipt }));
    const ack = (answer, type = 'ok', process = 1): Entry[] => [
      [process, 'invoke', 'ack', answer],
      [process, type, 'ack', answer],
    ];

    it('should want a message again that no client has acked', () => {
      assert.equal(judge(enqueue(1), dequeue(first), dequeue(again), ack(again), drained), true);
      assert.equal(judge(enqueue(1), dequeue(first), ack(first, 'info'), drained), true);
      assert.equal(judge(enqueue(1), dequeue(first), ack(first, 'fail'), drained), 'lost message');
      assert.equal(judge(enqueue(1), ended('info', 'dequeue'), drained), 'lost message');
    });

    it('should reject a delivery after a confirmed ack, and two confirmed acks', () => {
      const after = (type) => judge(enqueue(1), dequeue(first), ack(first, type), dequeue(again), drained);
      assert.deepEqual([after('info'), after('ok')], [true, 'duplicated message']);
      const late = (type) =>
        judge(
          enqueue(1),
          alone(2, 'dequeue', null, first),
          dequeue(again),
          ack(again),
          ack(first, type, 2),
          drained,
        );
      assert.deepEqual([late('fail'), late('ok')], [true, 'duplicated message']);
    });

    it('should not blame the queue for the acks that a replay takes from another run', () => {
      assert.equal(judge(enqueue(1), ack({ message: 5, receipt: 'a' }), drained), 'unknown');
      const elsewhere = (type) => ack(first, type).map((entry) => [...entry, { key: 2 }]);
      assert.equal(judge(enqueue(1), elsewhere('ok'), drained), 'unknown');
      assert.equal(judge(enqueue(1), elsewhere('fail'), drained), 'lost message');
      const ackedBy = (process) =>
        judge(enqueue(1), dequeue(first), ack(first, 'ok', process), dequeue(again), ack(again), drained);
      assert.deepEqual([ackedBy(1), ackedBy(2)], ['duplicated message', 'unknown']);
    });

    it('should fail a message without its receipt', () => {
      assert.equal(judge(enqueue(1), dequeue(1), dequeue(first), ack(first), drained), 'malformed answer');
    });
  });
});
