/** The small systems that lie beside the corpus, in the folders of `cases`. Each row names its exit codes. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { corpusDirectory, expectedRows } from '../../corpus/corpus.ts';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { skip } from '../../support/skip.ts';

/** The cases that are left out take a minute or more. */
const FOLDERS = {
  recovery: /./,
  audit: /./,
  failover: /^(?!view-change$)/,
  'real-search': /^(?:late-first-election|duplicate-elided)$/,
};

/** What the output must say, by the start of a row's folder and arguments. An exit code alone could have any cause. */
const SAYS = {
  'followers-stay-broken test': /n2 and n3 served no read .* "status 503: .*after the fault partition/,
  'followers-stay-broken suite': /recovery: node did not recover/,
  'stuck-majority test': /n1 and n3 served no dequeue and no enqueue for at least 60 s/,
  'stuck-majority replay': /n1, n2 and n3 were cut off from each other/,
  'loss-behind-404': /after acknowledged writes: "status 404.*after the fault \w+:/,
  'violation-before-kill': /violated its claim "linearizable"/,
  'narrow-claim': /linearizable \(under partition, pause\)/,
  'known-failure-everywhere': /10 of 10 runs/,
  'kill-tears-append': /The kill tore a write to "log"/,
  'stuck-shard explore': /recovery: key did not recover/,
  'late-first-election': /^(?!.*FAIL)/,
  'logs-not-collected': /violated its claim "durable"/,
  'old-error-quoted': /"timed out after 10000 ms". That began after the fault kill:n1 at 1 s/,
  'many-stuck-keys': /on 150 keys .*"status 503: locked". That began after the fault kill:n1 at 6 s/,
  'limit-not-named': /more than 1,000 digits|more than 104 days/,
  'long-cut-misses-leader': /missed write/,
  'unclaimed-checker': /no claim names this check/,
  'duplicate-elided': /saw element 18 twice.*17,18,19,20,18,19/,
};

describe('the cases of recovery', () => {
  const rows = Object.entries(FOLDERS).flatMap(([group, wanted]) =>
    expectedRows(`../cases/${group}`)
      .filter(({ folder }) => wanted.test(folder))
      // The files have different names for the third column.
      .map((row) => ({ ...row, right: Object.values(row)[2], group })),
  );
  const copy = temporaryDirectory();
  after(copy.remove);

  if (rows.length === 0)
    it('should give each row its exit code', function () {
      skip(this, 'cases/recovery is missing; see SPLITBRAIN_CORPUS in CONTRIBUTING.md');
    });

  for (const { group, folder, arguments: line, right } of rows)
    it(`should give ${folder} the exit code ${right}: ${line}`, async () => {
      const cwd = join(copy.path, folder);
      cpSync(join(corpusDirectory(), '../cases', group, folder), cwd, { recursive: true });
      const { code, stdout, stderr } = await splitbrain(line.split(' '), { cwd });
      const output = (stderr + stdout).replaceAll(/\s+/g, ' ');
      assert.ok(right.split('/').includes(String(code)), `exit code ${code}\n${stderr}${stdout}`);
      for (const [start, says] of Object.entries(SAYS))
        if (`${folder} ${line}`.startsWith(start)) assert.match(output, says);
      if (folder === 'many-stuck-keys' && line.endsWith('stuck=all'))
        assert.match(
          readFileSync(join(cwd, 'store/latest/report.html'), 'utf8'),
          /<td>150 of 300 keys<\/td>/,
        );
    });
});
