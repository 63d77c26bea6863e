/** Part of package.test.ts. The command runs from chunks, and must behave as it does with single modules. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { splitbrain } from '../../support/e2e/cli.ts';

const DIST = './node_modules/splitbrain/dist';
const LAUNCHER = 'node_modules/splitbrain/harness/cli/splitbrain.js';
const IMPORTS = "import * as fs from 'node:fs'; import * as all from 'splitbrain';";
const SHORT = '--runtime sim --nodes 3 --time-limit 2s --rate 50 --seed 1'.split(' ');

/** Prints the exports of each bundled module. */
const LIST_EXPORTS = `
import { shortenOwnImports } from '${DIST}/harness/base/loading/own-imports.js';
import index from '${DIST}/chunks.json' with { type: 'json' };
if (process.argv[2] === 'chunks') shortenOwnImports();
for (const path in index) console.log(path, Object.keys(await import('${DIST}/' + path)).join());`;

/** Imports by a path of the manual, and says which file runs the code of splitbrain. */
const BY_PATH = `
import assert from 'node:assert';
import { defineTarget, postgres } from 'splitbrain';
import * as direct from '${DIST}/harness/run/target/define-target.js';
export { default } from '${DIST}/targets/raft/target.js';
assert.equal(direct.defineTarget, defineTarget);
try { postgres({ locale: 1 }); }
catch (error) { console.error('from', /chunk-\\d/.test(error.stack) ? 'chunks' : 'modules'); }`;

export function describeChunks(project: string, run): void {
  const write = (file, text) => writeFileSync(join(project, file), text);
  const read = (file) => readFileSync(join(project, file), 'utf8');
  async function runNode(code, args) {
    const ended = await run(project, [process.execPath, ...args]);
    assert.equal(ended.code, code, ended.stdout + ended.stderr);
    return ended.stdout + ended.stderr;
  }

  /** Tests init's example with one more statement, whose place the output must name. */
  async function testWith(statement, code) {
    const example = `${IMPORTS} ${read('splitbrain.target.mts')}`;
    const lines = example.split('\n');
    const at = lines.findIndex((line) => line.includes('disk.sync'));
    write('edited.ts', lines.toSpliced(at, 0, statement).join('\n'));
    const output = await runNode(code, [LAUNCHER, 'test', './edited.ts', ...SHORT, '--nemesis', 'none']);
    assert.match(output, new RegExp(`edited\\.ts:${at + 1}\\b`));
    return output;
  }

  describe('in chunks', () => {
    before(() => write('by-path.ts', BY_PATH));

    it('should give every module its own exports', async () => {
      write('exports.mjs', LIST_EXPORTS);
      const plain = await runNode(0, ['exports.mjs']);
      assert.match(plain, /^harness\/index\.js .*defineTarget/m);
      assert.equal(await runNode(0, ['exports.mjs', 'chunks']), plain);
    });

    it('should share its modules with imports by path, and give the history of the sources @full', async () => {
      const output = await runNode(0, [LAUNCHER, 'test', './by-path.ts', ...SHORT]);
      assert.deepEqual(output.match(/^from \w+/gm), ['from chunks', 'from chunks']);
      await splitbrain(['test', 'raft', ...SHORT, '--out', 'from-sources'], { cwd: project });
      assert.equal(read('store/latest/history.jsonl'), read('from-sources/latest/history.jsonl'));
    });

    it('should not be used after a preloaded file, which may have imported single modules @full', async () => {
      const output = await runNode(0, ['--import', 'splitbrain', LAUNCHER, 'test', './by-path.ts', ...SHORT]);
      assert.deepEqual(output.match(/^from \w+/gm), ['from modules', 'from modules']);
    });

    it("should refuse a node's use of a real file, with its line", async () => {
      assert.match(await testWith("fs.existsSync('.');", 254), /existsSync/);
    });

    it("should name a node's assertion that was not reached, also after an edit @full", async () => {
      for (const name of ['first', 'first', 'second'])
        assert.match(
          await testWith(`all.sometimes(false, '${name}');`, 0),
          new RegExp(`Not reached "${name}"`),
        );
    });

    it('should measure coverage in the processes of a search @full', async () => {
      for (const target of ['raft', './splitbrain.target.mts']) {
        const flags = '--seeds 1..6 --time-limit 2s --jobs 1 --coverage'.split(' ');
        const search = ['explore', target, ...flags];
        assert.match(await runNode(0, [LAUNCHER, ...search]), /[1-9][\d.]*% of .*lines/);
      }
    });
  });
}
