/** The start time of a process must be the same text in every environment of a harness. */
import assert from 'node:assert/strict';
import { listByPs } from '../../../../harness/platform/process-table.ts';

const startByPs = (pid: number): string | undefined => listByPs(pid).at(0)?.start;

describe('start of a process, by ps', () => {
  const before = process.env['TZ'];
  afterEach(() => {
    if (before === undefined) delete process.env['TZ'];
    else process.env['TZ'] = before;
  });

  it('should be the same text in every time zone', () => {
    process.env['TZ'] = 'Asia/Tokyo';
    const inTokyo = startByPs(process.pid);
    process.env['TZ'] = 'America/Lima';
    assert.match(inTokyo ?? '', /\d\d:\d\d:\d\d/);
    assert.equal(startByPs(process.pid), inTokyo);
  });

  it('should be undefined if there is no such process', () => {
    assert.equal(startByPs(2 ** 22 + 1), undefined);
  });
});
