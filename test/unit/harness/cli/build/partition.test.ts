import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { listReachable, partition } from '../../../../../harness/cli/build/partition.ts';

const SIZE = 12;
const indexes = fc.array(fc.nat(SIZE - 1), { maxLength: 4 });
const modules = fc.array(fc.record({ imports: indexes, folder: fc.constantFrom('a', 'a', 'b', undefined) }), {
  minLength: SIZE,
  maxLength: SIZE,
});

describe('the chunks of the package', () => {
  it('should join the modules that the same roots import', () => {
    const graph = new Map(
      Object.entries({ test: ['plan', 'words'], check: ['words'], words: ['json'], unused: [] }),
    );
    assert.deepEqual(
      partition(graph, [['test'], ['check']], () => 'harness').map((chunk) => chunk.modules),
      [['test', 'plan'], ['words', 'json'], ['check']],
    );
  });

  it('should have no cycle, keep code in its folder, and give a root only its own modules', async () => {
    const property = fc.property(modules, indexes, (all, roots) => {
      const graph = new Map(all.map(({ imports }, at) => [at, imports.filter((other) => other < at)]));
      const chunks = partition(
        graph,
        roots.map((root) => [root]),
        (at) => all[at].folder,
      );
      const findFile = (at) => chunks.find((chunk) => chunk.modules.includes(at)) ?? at;
      const listModules = (file) => file.modules ?? [file];
      const listImports = (file) =>
        listModules(file)
          .flatMap((at) => graph.get(at).map(findFile))
          .filter((other) => other !== file);
      const files = new Map([...graph.keys()].map(findFile).map((file) => [file, listImports(file)]));

      for (const chunk of chunks) {
        assert.ok(!listReachable(files, files.get(chunk)).has(chunk));
        assert.ok(chunk.modules.every((at) => all[at].folder === chunk.folder));
      }
      for (const root of roots) {
        const loaded = [...listReachable(files, [findFile(root)])].flatMap(listModules);
        assert.deepEqual(new Set(loaded), listReachable(graph, [root]));
      }
    });
    await fc.assert(property, { seed: 1, numRuns: 300 });
  });
});
