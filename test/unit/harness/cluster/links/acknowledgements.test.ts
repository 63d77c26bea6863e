/** Acknowledgements stay correct for the sender while messages are lost and duplicated. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { Acknowledgements } from '../../../../../harness/cluster/links/acknowledgements.ts';
import { decodeFrame, encodeFrame, FRAME, splitFrames } from '../../../../../harness/node/network/frames.ts';

function ack(bytes: number): Buffer {
  return encodeFrame(FRAME.ack, { bytes });
}

/** The counts that these bytes acknowledge. */
function counts(bytes: Buffer | undefined): unknown[] {
  return bytes === undefined ? [] : splitFrames(bytes).map((frame) => decodeFrame(frame).body);
}

describe('acknowledgements', () => {
  it('should pass unchanged while nothing is lost or duplicated, in pieces of any size', () => {
    const acknowledgements = new Acknowledgements();
    acknowledgements.left(100, 100);
    const [first, second] = [ack(60), ack(100)];
    const passed = [
      acknowledgements.pass(first.subarray(0, 5)),
      acknowledgements.pass(Buffer.concat([first.subarray(5), second])),
    ];
    assert.deepEqual(Buffer.concat(passed), Buffer.concat([first, second]));
    assert.equal(acknowledgements.owed(), undefined);
  });

  it('should acknowledge lost messages, even if the receiver sends nothing more', () => {
    const acknowledgements = new Acknowledgements();
    acknowledgements.left(100, 100);
    acknowledgements.pass(ack(100));
    acknowledgements.left(0, 30);
    assert.deepEqual(counts(acknowledgements.owed()), [{ bytes: 130 }]);
    assert.equal(acknowledgements.owed(), undefined, 'once is enough');
  });

  it('should not count a lost message before the receiver has read the earlier ones', () => {
    const acknowledgements = new Acknowledgements();
    acknowledgements.left(100, 100);
    acknowledgements.left(0, 30);
    assert.equal(acknowledgements.owed(), undefined);
    assert.deepEqual(counts(acknowledgements.pass(ack(40))), [{ bytes: 40 }]);
    assert.deepEqual(counts(acknowledgements.pass(ack(100))), [{ bytes: 130 }]);
  });

  it('should not count a copy', () => {
    const acknowledgements = new Acknowledgements();
    acknowledgements.left(50, 50);
    acknowledgements.left(50, 0);
    acknowledgements.left(20, 20);
    assert.deepEqual(counts(acknowledgements.pass(ack(50))), [{ bytes: 50 }]);
    assert.deepEqual(counts(acknowledgements.pass(ack(100))), []);
    assert.deepEqual(counts(acknowledgements.pass(ack(120))), [{ bytes: 70 }]);
  });

  it('should reach the number of sent bytes when all is read, and never decrease', async () => {
    const message = fc.record({
      bytes: fc.integer({ min: 1, max: 50 }),
      fate: fc.constantFrom('as is', 'lost', 'copy'),
    });
    await fc.assert(
      fc.property(
        fc.array(message, { minLength: 1 }),
        fc.iterator(fc.nat(60), { minLength: Infinity }),
        (messages, steps) => {
          const acknowledgements = new Acknowledgements();
          let [sent, received, read, told] = [0, 0, 0, 0];
          const hear = (bytes: Buffer | undefined): void => {
            for (const count of counts(bytes) as { bytes: number }[]) {
              assert.ok(count.bytes >= told && count.bytes <= sent);
              told = count.bytes;
            }
          };
          for (const { bytes, fate } of messages) {
            const [arrives, stands] = [fate === 'lost' ? 0 : bytes, fate === 'copy' ? 0 : bytes];
            received += arrives;
            sent += stands;
            acknowledgements.left(arrives, stands);
            hear(acknowledgements.owed());
            read = Math.min(received, read + Number(steps.next().value));
            hear(acknowledgements.pass(ack(read)));
          }
          hear(acknowledgements.pass(ack(received)));
          assert.equal(told, sent);
        },
      ),
    );
  });
});
