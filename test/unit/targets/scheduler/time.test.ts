/** The scheduler's calendar and its clock. */
import assert from 'node:assert/strict';
import { QueueClock } from '../../../../targets/scheduler/clock.ts';
import { nextOccurrence } from '../../../../targets/scheduler/cron.ts';

describe('cron expressions', () => {
  const wednesday = Date.parse('2025-01-01T12:00:00Z');

  for (const [expression, next] of [
    ['* * * * *', '2025-01-01T12:01:00'],
    ['*/20 * * * * *', '2025-01-01T12:00:20'],
    ['5,10 1-20/6 * * *', '2025-01-01T13:05:00'],
    ['30 4 * * 7', '2025-01-05T04:30:00'],
    ['0 0 13 * 5', '2025-01-03T00:00:00'],
    ['0 0 */2 * 4', '2025-01-09T00:00:00'],
    ['0 0 29 2 *', '2028-02-29T00:00:00'],
    ['0 9 * feb-DEC MON', '2025-02-03T09:00:00'],
    ['@weekly', '2025-01-05T00:00:00'],
    [`0 */${'9'.repeat(150)} * * *`, '2025-01-02T00:00:00'],
  ]) {
    it(`should find the next occurrence of ${expression.slice(0, 30)}`, () => {
      assert.equal(nextOccurrence(expression, wednesday), Date.parse(`${next}Z`));
    });
  }

  it('should name a malformed field', () => {
    for (const hour of [
      '24',
      '5-1',
      '*/0',
      '1/2',
      'noon',
      '1,',
      '-1',
      '*5',
      'mon',
      'constructor',
      '1e1',
      '0-1e300',
    ])
      assert.throws(() => nextOccurrence(`0 ${hour} * * *`, 0), /the hour in "cron".*from 0 to 23/, hour);
    assert.throws(() => nextOccurrence('* * *', 0), /minute hour day month weekday/);
  });
});

describe("the queue's clock", () => {
  it('should run at half speed after a leader that was ahead, until the wall clock catches up', () => {
    let real = 0;
    const clock = new QueueClock({ wall: () => real, monotonic: () => real });
    const times = [];
    for (; real <= 3000; real += 1000) times.push(clock.now(1000));
    assert.deepEqual(times, [1000, 1500, 2000, 3000]);
  });
});
