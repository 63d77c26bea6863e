/** The sentences about the event of a stored diagnosis. */
import assert from 'node:assert/strict';
import { decidingEventShape } from '../../../harness/store/diagnosis.ts';
import { migrateResults } from '../../../harness/store/migrations.ts';
import { describeCertain, describeFutures } from '../../../reports/certain.ts';

function render(event, rest) {
  const stored = { event: { node: 'n2', code: [], ...event }, tied: 0, earlier: [], states: [], ...rest };
  const certain = decidingEventShape.parse(
    migrateResults({ diagnosis: { certain: stored } }).diagnosis.certain,
  );
  return [describeCertain(certain), describeFutures(certain)];
}

describe('the event of a diagnosis', () => {
  it('should be reported with the reruns that were seen to fail', () => {
    assert.deepEqual(
      render({ time: 2.104e9, what: 'timer' }, { futures: { drawn: 8, before: 1, after: 7 } }),
      [
        'At 2.104 s, n2 handled a timer. Once this has happened, 7 of 8 reruns fail.',
        'Just before this event, 1 of 8 does.',
      ],
    );
  });

  it('should be reported in the forms that only earlier releases store', () => {
    const rest = { futures: { drawn: 8, before: 4, after: 8 }, invariant: 'one vote' };
    assert.deepEqual(render({ time: -1, what: 'answer', name: 'read' }, rest), [
      'Before the clients began, a client handled the response to read from n2. ' +
        'Once this has happened, 8 of 8 reruns fail.',
      'Just before this event, 4 of 8 do.',
    ]);
  });
});
