/** The cases of clients and of `check` that lie beside the corpus. Each row has its exit codes, and here its words. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { loadRun } from '../../harness/store/load.ts';
import { temporaryDirectory } from '../support/e2e/cli.ts';
import { runCommand, shareCommandProcess } from '../support/e2e/command-lines.ts';
import { findFalseCauses } from '../support/proofs/index.ts';
import { skip } from '../support/skip.ts';
import { argumentsIn, corpusDirectory, expectedRows } from './corpus.ts';

const FOLDER = '../cases/clients';

const WORDS = {
  'one-node': /some nodes got no request: n2 and n3/,
  'plain-fetch': /PASS/,
  'swallowed-error': /function "read" .* a success that no node can have given/,
  'timeout-as-refusal': /function "write" .* a refusal that no node has given: PUT .* The refusal was "/,
  'cas-returns-object': /function "cas" .* return true or false/,
  'wrong-faults-named': /n1( was|(, n\d)? and n\d were) killed and down/,
  'moved-artifact': /Lost message/,
  'console-in-json': /"valid":true/,
  'no-values': /No operation has an argument or a result/,
  'model-returns-false': /To reject a result, return undefined/,
  'cycle-name': /G-single-item-realtime/,
  'own-checker': /NOT valid/,
  'elle-model': /: serializable/,
  'rename-many': /NOT linearizable held\.edn/,
};

const CHECKS = {
  async 'wrong-faults-named'(cwd) {
    assert.deepEqual(findFalseCauses(await loadRun(join(cwd, 'store/latest'))), []);
  },
  'console-in-json'(cwd, stdout) {
    assert.equal(JSON.parse(stdout).results.valid, true);
    assert.match(readFileSync(join(cwd, 'store/latest/nodes/n1/node.log'), 'utf8'), /"event":"output"/);
  },
  async 'moved-artifact'(cwd) {
    const kept = await runCommand(['keep', 'download/queue-run/repro.json'], { cwd });
    assert.equal(kept.code, 0, kept.stdout + kept.stderr);
    const [file] = readdirSync(cwd, { recursive: true }).filter((path) => /regressions.*\.json$/.test(path));
    assert.equal((await runCommand(['replay', file], { cwd })).code, 1);
  },
};

describe('the cases of clients @full', () => {
  const rows = expectedRows(FOLDER);
  shareCommandProcess();
  before(function () {
    if (rows.length === 0) skip(this, `${FOLDER} is missing; see SPLITBRAIN_CORPUS in CONTRIBUTING.md`);
  });

  it('should have words for each row', () =>
    assert.deepEqual([...new Set(rows.map(({ folder }) => folder))], Object.keys(WORDS)));

  for (const { folder, arguments: line, right } of rows)
    it(`should give ${folder} its exit code and its words: ${line}`, async () => {
      const copy = temporaryDirectory();
      try {
        cpSync(join(corpusDirectory(), FOLDER, folder), copy.path, { recursive: true });
        const { code, stdout, stderr } = await runCommand(argumentsIn(line), { cwd: copy.path });
        assert.ok(right.split('/').includes(String(code)), `exit code ${code}\n${stdout}${stderr}`);
        assert.match((stdout + stderr).replaceAll(/\s+/g, ' '), WORDS[folder]);
        await CHECKS[folder]?.(copy.path, stdout);
      } finally {
        copy.remove();
      }
    });
});
