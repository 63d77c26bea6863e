/** Loads targets from users' files. Errors name each mistake. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { UsageError } from '../../../../../harness/base/errors.ts';
import { findWorkload, loadTarget, loadTargetSync } from '../../../../../harness/run/target/load-target.ts';
import {
  assertCheckersExist,
  assertClaimedFaultsExist,
} from '../../../../../harness/run/target/assert-names.ts';
import { resolveTargetModule } from '../../../../../harness/run/target/reference.ts';

const REGISTERED = { raft: 'file:///registered.ts' };

const GOOD = {
  name: `'mine-1.0'`,
  summary: `'mine'`,
  nodeModule: 'import.meta.url',
  nodes: '1',
  workloads: `[{ name: 'w', generator: () => undefined, checkers: [{ name: 'c' }] }]`,
  claims: `[
    { property: 'p', checker: 'c', under: 'any' },
    { property: 'q', checker: 'c', under: ['kill'] },
    { property: 'r', checker: 'c', under: { except: ['kill'] } },
  ]`,
};

describe('loadTarget', () => {
  let directory: string;
  let files = 0;
  before(() => (directory = mkdtempSync(join(tmpdir(), 'splitbrain-target-'))));
  after(() => rmSync(directory, { recursive: true }));

  function moduleOf(text: string): string {
    const path = join(directory, `${files++}.ts`);
    writeFileSync(path, text);
    return pathToFileURL(path).href;
  }

  const targetOf = (changes: Partial<typeof GOOD> = {}): string => {
    const fields = Object.entries({ ...GOOD, ...changes }).map(([name, text]) => `${name}: ${text}`);
    return moduleOf(`export default { ${fields.join(', ')} };`);
  };

  it('should load a target with or without an import of splitbrain', async () => {
    assert.equal((await loadTarget(targetOf())).name, 'mine-1.0');
    const importing = moduleOf(
      `import { defineTarget } from 'splitbrain'; export { default } from '${targetOf()}'; defineTarget;`,
    );
    assert.equal((await loadTarget(importing)).name, 'mine-1.0');
  });

  it('should name a wrong invariant or search option, and accept right ones', async () => {
    await loadTarget(targetOf({ invariants: '{ a: () => true }', searchOptions: '{ b: { oneOf: [1] } }' }));
    await assert.rejects(loadTarget(targetOf({ invariants: '{ a: true }' })), /invariants\.a: .*function/);
    await assert.rejects(
      loadTarget(targetOf({ searchOptions: '{ b: [1, 2] }' })),
      /searchOptions\.b: expected \{ least, most \}/,
    );
  });

  it('should load a target with ES imports in a CommonJS project, and leave CommonJS files as they are', async () => {
    const project = join(directory, 'commonjs');
    mkdirSync(project);
    writeFileSync(join(project, 'package.json'), '{ "type": "commonjs" }');
    writeFileSync(join(project, 'count.ts'), 'const count: number = 3;\nmodule.exports = { count };\n');
    const text = readFileSync(new URL(targetOf({ nodes: 'own.count' })), 'utf8');
    for (const [name, load] of Object.entries({ loadTarget, loadTargetSync })) {
      const path = join(project, `${name}.ts`);
      writeFileSync(path, `import own from './count.ts';\n${text}`);
      assert.equal((await load(pathToFileURL(path).href)).nodes, 3, name);
    }
  });

  const mistakes: readonly (readonly [string, Partial<typeof GOOD>, RegExp])[] = [
    ['a name that could not be a directory', { name: `'../mine'` }, /name: expected letters/],
    ['a misspelt field', { invariant: '{}' }, /\.ts: there is no field "invariant"/],
    ['no nodes', { nodes: '0' }, /nodes: /],
    ['half a node', { nodes: '1.5' }, /nodes: /],
    ['no workload', { workloads: '[]' }, /workloads: /],
    [
      'a workload without checkers',
      { workloads: `[{ name: 'w', generator() {} }]` },
      /workloads\.0\.checkers/,
    ],
    [
      'a generator that is no function',
      { workloads: `[{ name: 'w', generator: 1, checkers: [] }]` },
      /workloads\.0\.generator: expected a function/,
    ],
    [
      'a claim under nothing',
      { claims: `[{ property: 'p', checker: 'c' }]` },
      /claims\.0\.under: expected 'any'/,
    ],
    [
      'a claim with an exception that is no list',
      { claims: `[{ property: 'p', checker: 'c', under: { except: 'kill' } }]` },
      /claims\.0\.under: expected 'any', a list of fault types, or \{ except/,
    ],
  ];
  for (const [what, changes, message] of mistakes) {
    it(`should refuse ${what}`, async () => {
      await assert.rejects(loadTarget(targetOf(changes)), { name: 'UsageError', message });
    });
  }

  it('should refuse a module without a target, with a syntax error, and a missing one', async () => {
    const none = { name: 'UsageError', message: /the default export is not a target/ };
    await assert.rejects(loadTarget(moduleOf('export const x = 1;')), none);
    await assert.rejects(loadTarget(moduleOf('export default 7;')), none);
    const unloadable = { name: 'UsageError', message: /cannot load the target/ };
    await assert.rejects(loadTarget(moduleOf('export default {')), unloadable);
    await assert.rejects(loadTarget(pathToFileURL(join(directory, 'nowhere.ts')).href), unloadable);
  });

  it('should name the place where a module failed, but not a place in Node.js', async () => {
    const thrown = { message: /cannot load the target \/.*: cannot be \(at \/.*\.ts:2\)$/ };
    await assert.rejects(loadTarget(moduleOf("const why = 'cannot be';\nthrow new Error(why);")), thrown);
    const missing = {
      message: /Cannot find package 'nowhere-to-be-found' imported from [^()]* \(at \/.*\.ts:2\)$/,
    };
    await assert.rejects(loadTarget(moduleOf("\nimport 'nowhere-to-be-found';")), missing);
  });

  it('should refuse a claim by a checker that runs with no workload, and suggest the one that was meant', async () => {
    const misspelt = await loadTarget(
      targetOf({
        workloads: `[{ name: 'w', generator() {}, checkers: [{ name: 'fencing' }] }]`,
        claims: `[{ property: 'p', checker: 'fencin', under: 'any' }]`,
      }),
    );
    assert.throws(() => assertCheckersExist(misspelt, []), {
      name: 'UsageError',
      message: /claims "p" by the checker "fencin", .*\(did you mean fencing\?\); there are fencing/,
    });
    const named = { check: () => assert.fail('nothing is checked'), name: 'fencin' };
    assertCheckersExist(misspelt, [named]);
    assertCheckersExist(await loadTarget(targetOf()), []);
  });

  it('should refuse a claim under unknown faults, and suggest those that were meant', async () => {
    const known = [{ name: 'partition' }, { name: 'kill' }];
    const claiming = (under: string) =>
      loadTarget(targetOf({ claims: `[{ property: 'p', checker: 'c', under: ${under} }]` }));
    for (const [under, path] of [
      ["['kill', 'partitions']", 'under'],
      ["{ except: ['partitions'] }", 'under\\.except'],
    ] as const) {
      const target = await claiming(under);
      const message = new RegExp(
        `claims\\.0\\.${path}: .* "partitions", .*did you mean partition\\?\\); there are`,
      );
      assert.throws(() => assertClaimedFaultsExist(target, known), { name: 'UsageError', message });
      assertClaimedFaultsExist(target, [...known, { name: 'partitions' }]);
    }
    assertClaimedFaultsExist(await claiming("'any'"), []);
  });

  it('should find a workload by name, take the first by default, and list them for an unknown name', async () => {
    const target = await loadTarget(targetOf());
    assert.equal(findWorkload(target, 'w').name, 'w');
    assert.equal(findWorkload(target, undefined).name, 'w');
    assert.throws(
      () => findWorkload(target, 'x'),
      (error) => error instanceof UsageError && /no workload "x"; it has w/.test(error.message),
    );
  });
});

describe('resolveTargetModule', () => {
  it('should accept a registered name, or the path of a module', () => {
    assert.equal(resolveTargetModule('raft', REGISTERED), 'file:///registered.ts');
    const path = import.meta.filename;
    assert.equal(resolveTargetModule(path, REGISTERED), pathToFileURL(path).href);
  });

  for (const [reference, message] of [
    ['zab', /there is no target "zab"; there are raft/],
    ['rfat', /there is no target "rfat" \(did you mean raft\?\); there are raft/],
    ['constructor', /there is no target "constructor"/],
    ['./zab.ts', /there is no file .*zab\.ts/],
  ] as const) {
    it(`should refuse the target ${reference}`, () => {
      assert.throws(() => resolveTargetModule(reference, REGISTERED), { name: 'UsageError', message });
    });
  }
});
