/** Bundles node programs, including a user's program outside the repository. */
import assert from 'node:assert/strict';
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { transform } from 'esbuild';
import { bundleNode, bundleScript } from '../../../../harness/platform/bundle.ts';
import { UsageError } from '../../../../harness/base/errors.ts';

describe('bundleNode', () => {
  const directory = mkdtempSync(join(tmpdir(), 'splitbrain-bundle-'));
  after(() => rmSync(directory, { recursive: true }));

  function moduleOf(text: string): string {
    const file = join(directory, 'program.ts');
    writeFileSync(file, text);
    return pathToFileURL(file).href;
  }

  const usageError = (message: RegExp) => (error: unknown) =>
    error instanceof UsageError && message.test(error.message);

  it("should bundle a user's program with the modules that it needs, and without the harness", async () => {
    const text = await bundleNode(
      moduleOf(`
        import { defineTarget, Refusal, type NodeProgram } from 'splitbrain';
        export const node: NodeProgram = {
          start({ clients }) {
            clients.serve({ read: () => { throw new Refusal('forgotten'); } });
            return { status: () => ({}) };
          },
        };
        export default defineTarget({
          name: 'x', summary: 'x', nodeModule: import.meta.url, nodes: 1, workloads: [], claims: [],
        });
      `),
    );
    const code = text.slice(0, text.indexOf('//# sourceMappingURL'));
    assert.equal(code.split('// harness/node/program.ts').length, 2, 'one Refusal, so that instanceof holds');
    const imports = [...code.matchAll(/^import .* from ["'](.+)["'];$/gm)].map((match) => String(match[1]));
    assert.ok(imports.length > 0);
    for (const name of imports) assert.match(name, /^node:/, 'nothing but what Node itself has');
    assert.doesNotMatch(code, /dockerode|testcontainers/);
  });

  it('should not reserve any names in the program', async () => {
    const text = await bundleNode(
      moduleOf(`
        import process from 'node:process';
        import { createRequire } from 'node:module';
        const require = createRequire(import.meta.url);
        const requireOf = () => require('node:path');
        export const node = { start: () => ({ status: () => ({ process, sep: requireOf().sep }) }) };
      `),
    );
    await assert.doesNotReject(transform(text), 'every name is declared once');
  });

  it('should report a missing module', async () => {
    const missing = pathToFileURL(join(directory, 'none.ts')).href;
    await assert.rejects(bundleNode(missing), usageError(/none\.ts: there is no such file/));
    await assert.rejects(bundleNode('./relative.ts'), usageError(/expected the file URL/));
  });

  it('should report a module that exports no node', async () => {
    await assert.rejects(bundleNode(moduleOf('export const program = 1;')), usageError(/exports no 'node'/));
  });

  it('should name file, line and column of a syntax error', async () => {
    const broken = moduleOf("import x from './absent.ts';\nexport const node = x;\n");
    await assert.rejects(
      bundleNode(broken),
      usageError(/program\.ts:1:15: Could not resolve "\.\/absent\.ts"/),
    );
  });

  it('should name the same file after the process has changed its directory', async () => {
    const broken = moduleOf('export const node = ;');
    const isNamed = ({ message }) => message.includes(`  ${realpathSync(new URL(broken))}:1:21`);
    await assert.rejects(bundleNode(broken), isNamed);
    const cwd = process.cwd();
    process.chdir(import.meta.dirname);
    await assert.rejects(
      bundleNode(broken).finally(() => process.chdir(cwd)),
      isNamed,
    );
  });

  it('should list the entry points of splitbrain if a program imports another', async () => {
    const broken = moduleOf("export { node } from 'splitbrain/magic';");
    await assert.rejects(
      bundleNode(broken),
      usageError(/'splitbrain\/magic' is not a part of splitbrain; import one of/),
    );
  });
});

describe('bundleScript', () => {
  const listPackages = (text: string): string[] =>
    text.match(/(?<=^import .*")(?!node:)[^"]+(?=";$)/gm) ?? [];

  for (const script of [
    'external/pods/agent/agent-main',
    'external/pods/resources/tools-main',
    'external/vm/guest/agent-main',
    'platform/agents/disk-main',
    'programs/docker/agent-main',
  ])
    it(`should leave ${script} no package to import, since a container has none`, async () => {
      const text = await bundleScript(import.meta.resolve(`../../../../harness/${script}.ts`));
      assert.deepEqual(listPackages(text), []);
      assert.deepEqual(listPackages(`import { a } from "package";\n${text}`), ['package']);
    });
});
