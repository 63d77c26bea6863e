/** The steps of a linearization and their layout, without a document. */
import assert from 'node:assert/strict';
import { placeCalls } from '../../../../../../reports/html/page/calls.ts';
import { layOutWalk } from '../../../../../../reports/html/page/walk/layout.ts';
import { Steps } from '../../../../../../reports/html/page/walk/steps.ts';
import { listWalks } from '../../../../../../reports/html/payload.ts';
import { longRecord } from '../../../../../support/run-record.ts';

describe('walk through a linearization', () => {
  const record = longRecord(200);
  const stepsIn = (history) => new Steps(listWalks(record)[0], placeCalls(history, 10));
  const steps = stepsIn(record.history);
  const all = Array.from({ length: steps.count }, (_, number) => steps.at(number));

  it('should put each point into its bar, in order, and overlap exactly the calls that overlapped', () => {
    const bars = layOutWalk(
      all.map(({ call }) => ({ call, width: 15, stateWidth: 5 })),
      0,
    );
    bars.forEach(({ from, point, to }, place) => {
      assert(from < point && point < to && to - from >= 15);
      assert(place === 0 || point - bars[place - 1].point >= 5);
      const ended = all[place].call.completion.index;
      assert(bars.every((bar, other) => to < bar.from === ended < all[other].call.invoke.index));
    });
  });

  it('should let a call take effect after its time-out', () => {
    const item = (index: number, type: string) => ({
      call: { invoke: { index }, completion: { index: index + 1, type } },
      width: 5,
      stateWidth: 0,
    });
    const [later, timedOut] = layOutWalk([item(2, 'ok'), item(0, 'info')], 0);
    assert(timedOut.from < later.from && later.point < timedOut.point && timedOut.point < timedOut.to);
  });

  it('should show calls outside the order only if they have the same key', () => {
    const others = steps.othersDuring(all);
    assert(others.length > 0 && all.every(({ call }) => others.every(({ row }) => row !== call.row)));
    const [{ invoke }] = others;
    const moved = stepsIn(record.history.with(invoke.index, { ...invoke, key: 'other' }));
    assert(moved.othersDuring(all).every((call) => call.invoke.index !== invoke.index));
  });
});
