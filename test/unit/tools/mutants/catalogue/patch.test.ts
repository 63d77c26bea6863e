import assert from 'node:assert/strict';
import { runInNewContext } from 'node:vm';
import { patched } from '../../../../tools/mutants/catalogue/patch.ts';

const TEXT = `const BASE = 10;
const twice = (n) => 2 * n;
function f(n) {
  if (n === 0) return BASE;
  let sum = twice(n);
  if (n > 5) {
    sum += 100;
  }
  return sum;
}`;

const patchOf = (...edits: [string, string][]): ReturnType<typeof patched> =>
  patched(
    edits.map(([find, replace]) => ({ file: 'f.ts', find, replace })),
    () => TEXT,
  );

/** The result of the patched `f`, and the edits whose probes it passed. */
function call(n: number, ...edits: [string, string][]): unknown[] {
  const plantedPassed: boolean[] = [];
  const [source] = patchOf(...edits).sources.values();
  return [runInNewContext(`${source}; f(${n})`, { plantedPassed }), Object.keys(plantedPassed).join()];
}

describe('patched', () => {
  it('should probe a changed statement, and not the unchanged lines around it', () => {
    const edit: [string, string] = ['(n > 5) {\n    sum += 100;', '(n > 5) {\n    sum -= 100;'];
    assert.deepEqual(
      [call(6, edit), call(1, edit)],
      [
        [-88, '0'],
        [2, ''],
      ],
    );
  });

  it('should probe the place of a deleted statement', () => {
    const edit: [string, string] = ['    sum += 100;\n', ''];
    assert.deepEqual(
      [call(6, edit), call(1, edit)],
      [
        [12, '0'],
        [2, ''],
      ],
    );
  });

  it('should probe each edit by itself, also in an arrow function', () => {
    const edits: [string, string][] = [
      ['+= 100', '+= 200'],
      ['2 * n', '3 * n'],
    ];
    assert.deepEqual(
      [6, 1, 0].map((n) => call(n, ...edits)),
      [
        [218, '0,1'],
        [3, '1'],
        [10, ''],
      ],
    );
  });

  it('should have no probe outside of functions', () => {
    assert.deepEqual(patchOf(['= 10;\nconst', '= 11;\nconst'], ['2 * n', '3 * n']).probed, [1]);
  });

  it('should refuse a patch that does not apply exactly once, or does not parse', () => {
    assert.throws(() => patchOf(['thrice', '']), /f\.ts: "thrice" does not occur/);
    assert.throws(() => patchOf(['twice', 'thrice']), /occurs more than once/);
    assert.throws(() => patchOf(['2 * n', '2 * n']), /changes nothing/);
    assert.throws(() => patchOf(['2 * n', 'n'], ['* n', '+ n']), /overlap/);
    assert.throws(() => patchOf(['2 * n', '2 *']), /does not parse/);
    assert.throws(() => patchOf(), /no edits/);
  });
});
