/** The sequential programs judge both engines. Here they are judged by results that are easy to work out. */
import assert from 'node:assert/strict';
import { createRandom } from '../../../../../harness/base/random.ts';
import {
  dataflowExamples,
  examples,
  mapReduceExamples,
} from '../../../../../targets/lib/batch-jobs/index.ts';

const CASES = {
  'word-count': [['a b a', '', ' b a '], {}, ['a 3', 'b 2']],
  'inverted-index': [['one a b a', 'two b'], {}, ['a one', 'b one two']],
  sort: [['b', 'a', 'b'], {}, ['a', 'b', 'b']],
  join: [['left 1 a', 'right 1 x', 'right 1 y', 'left 2 b'], {}, ['1 a x', '1 a y']],
  reachable: [['a b', 'x y', 'b c', 'c d'], { iterations: 2 }, ['a', 'b', 'c']],
  frequent: [['10 a 9', 'a b 10 9'], {}, ['10 6 8', '9 6 8', 'a 6 8']],
  // The FNV-1a hashes of "a" and "b" are e40c292c and e70c2de5.
  fingerprint: [['a', 'b', 'a'], {}, ['a 2 81852580', 'b 1 e70c2de5']],
  // After the first iteration, the ranks are 1500, 5750 and 14250.
  'page-rank': [['a b c', 'b c'], { iterations: 2 }, ['a 1500', 'b 2138', 'c 7025']],
};

describe('the sequential programs of the example jobs', () => {
  for (const [name, [input, parameters, lines]] of Object.entries(CASES)) {
    it(`should compute ${name}`, () => {
      assert.deepEqual(examples[name].sequential(input, parameters).lines.sort(), lines);
    });
  }

  const centresOf = (lines, parameters) =>
    examples['k-means']
      .sequential(lines, parameters)
      .lines.map((line) => line.slice(2))
      .sort();

  it('should find the middles of three obvious clusters, wherever they are and in any order', () => {
    const random = createRandom('k-means');
    for (let trial = 0; trial < 50; trial++) {
      const middles = [0, 1000, 2000].map((x) => [x + random.int(500), random.int(1000)]);
      const points = middles.flatMap(([x, y]) => [`${x - 3} ${y}`, `${x + 3} ${y + 2}`, `${x} ${y - 2}`]);
      assert.deepEqual(
        centresOf(random.shuffle(points), {}),
        middles.map((middle) => middle.join(' ')).sort(),
      );
    }
  });

  it('should give k centres if there are k different points, and else one for each', () => {
    const random = createRandom('crowded');
    for (let trial = 0; trial < 200; trial++) {
      const points = Array.from({ length: 12 }, () => `${random.int(5)} ${random.int(5)}`);
      const k = 1 + random.int(10);
      assert.equal(centresOf(points, { k }).length, Math.min(k, new Set(points).size), String(points));
    }
  });

  for (const [name, good, bad, cause] of [
    ['join', 'left 1 a,b', 'left,1,a', /expected "left" or "right", a key and a text/],
    ['join', 'right 1', 'right', /expected "left" or "right"/],
    ['k-means', '1\t2', '1,2', /separated by spaces or tabs, got "1,2"/],
    ['k-means', '1000 2.0', '1.000 2', /whole numbers .* got "1.000"/],
    ['k-means', '1 2\n3 4', '1 2\n3', /expected 2 coordinates/],
    ['page-rank', 'a b', 'a;b', /has a ; in it/],
    ['page-rank', 'a#top b', '# links', /remove the comments/],
    ['inverted-index', 'doc hello, world', 'doc,hello world', /has a , in it/],
    ['fingerprint', 'key "text"', '"key" text', /use no quotes/],
    ['reachable', 'a b', 'a,b', /has a , in it/],
  ]) {
    it(`should refuse ${JSON.stringify(bad)} in ${name}, and take ${JSON.stringify(good)}`, () => {
      examples[name].sequential(good.split('\n'), {});
      assert.throws(() => examples[name].sequential(bad.split('\n'), {}), cause);
    });
  }
});

describe("the example jobs of each engine's nodes", () => {
  for (const [driver, jobs] of Object.entries({ mapreduce: mapReduceExamples, dataflow: dataflowExamples }))
    it(`should be all that ${driver} can run, each under its own name`, () => {
      const programsOf = (all) =>
        Object.entries<object>(all).flatMap(([name, job]) => {
          const program = job[driver] ?? job['map'];
          return program === undefined ? [] : [[name, program, job['parameters']]];
        });
      assert.deepEqual(programsOf(jobs), programsOf(examples));
    });
});
