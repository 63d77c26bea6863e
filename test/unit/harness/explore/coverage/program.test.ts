/** What a node program has, found without running it. */
import assert from 'node:assert/strict';
import { listRequiredAssertions } from '../../../../../harness/explore/coverage/required-assertions.ts';
import { scanProgram } from '../../../../../harness/explore/coverage/program.ts';

const scan = (path, withPoints = false) =>
  scanProgram(new URL(`../../../../${path}`, import.meta.url).href, { withPoints });

describe('the scan of a node program', () => {
  it('should find its assertions under any imported name, and not those of its client', async () => {
    const { assertions } = await scan('fixtures/coverage/target.ts');
    assert.deepEqual(
      assertions.map(({ kind, name }) => `${kind} ${name}`),
      [
        'sometimes a second add',
        'sometimes a negative count',
        'always the sum is positive',
        'sometimes a reset',
        'always only a used counter is reset',
      ],
    );
  });

  it('should count lines with code, and no comments, brackets or unused exports', async () => {
    const { files } = await scan('fixtures/coverage/target.ts', true);
    const { points } = files.find(({ file }) => file.endsWith('sums.js'));
    const linesOf = (wanted) => points.filter(([kind]) => kind === wanted).map(([, line]) => line);
    assert.deepEqual(['line', 'function', 'branch'].map(linesOf), [
      [2, 3, 4, 6, 7, 9, 12, 13, 14, 15],
      [2, 12],
      [3, 6],
    ]);
  });

  it('should take a variant with its target and targets/lib, but not the harness or the client', async () => {
    const files = (await scan('../targets/raft/broken/stale-vote.ts', true)).files.map(({ file }) => file);
    for (const part of ['broken/stale-vote.ts', 'raft/leader.ts', 'lib/options.ts'])
      assert.ok(
        files.some((file) => file.endsWith(part)),
        part,
      );
    assert.deepEqual(
      files.filter((file) => /harness\/|client\.ts|stdin/.test(file)),
      [],
    );
  });
});

describe('the required sometimes', () => {
  const assertions = [
    { kind: 'sometimes', name: 'a reset' },
    { kind: 'always', name: 'sorted' },
  ];
  const required = (asked, program = {}) =>
    listRequiredAssertions({ assertions, unnamed: [], ...program }, asked);

  it('should be all, or the named ones', () => {
    assert.deepEqual(
      [required(true), required(['a reset'], { unnamed: ['a.ts:3'] })],
      [['a reset'], ['a reset']],
    );
  });

  it('should be refused if nothing could meet or miss them', () => {
    assert.throws(() => required(['a rest']), /no sometimes named "a rest".*a reset/);
    assert.throws(() => required(['sorted']), /no sometimes named "sorted"/);
    assert.throws(() => required(true, { assertions: [] }), /has no sometimes\(/);
    assert.throws(() => required(true, { unnamed: ['a.ts:3'] }), /a\.ts:3 computes its name/);
  });
});
