/** `explore --coverage` and `--require-sometimes` on a user's program, in two shards and merged. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { requirePrograms } from '../../support/programs.ts';

const [TARGET, SUMS] = ['target.ts', 'sums.js'].map((name) => `test/fixtures/coverage/${name}`);
const SEARCH = ['--nemesis=none', '--time-limit=1s', '--rate=20', '--jobs=1', '--json'];

function linesWith(file, text) {
  const lines = readFileSync(join(ROOT, file), 'utf8').split('\n');
  return lines.flatMap((line, place) => (line.includes(text) ? [place + 1] : []));
}

describe('the coverage of a search', () => {
  const directory = temporaryDirectory();
  const run = (...words) => splitbrain(words, { cwd: ROOT });
  const at = (name) => join(directory.path, name);
  let shards, merged;

  before(async () => {
    const asked = ['--seeds=4', '--coverage', '--require-sometimes', 'a second add', 'a reset'];
    shards = await Promise.all(
      [1, 2].map((shard) =>
        run(
          'explore',
          `./${TARGET}`,
          ...SEARCH,
          ...asked,
          `--shard=${shard}/2`,
          `--out=${at(`shards/${shard}`)}`,
        ),
      ),
    );
    merged = await run('merge', at('shards'), `--out=${at('merged')}`, '--json');
  });
  after(() => directory.remove());

  it('should name exactly the lines that no run has reached', () => {
    const { files } = JSON.parse(shards[0].stdout).coverage;
    const lines = files.map(({ file, unreached }) => [
      file,
      unreached.filter(({ kind }) => kind === 'line').map(({ line }) => line),
    ]);
    const marked = (file) => [file, linesWith(file, ' unreached')];
    assert.deepEqual(lines, [marked(TARGET), marked(SUMS)]);
  });

  it('should add up the shards, and count optimised code in every run', () => {
    const lcov = readFileSync(at('merged/lcov.info'), 'utf8');
    for (const line of ['FNDA:4,step', `DA:${linesWith(SUMS, 'sum + 2')},4`, 'FNDA:0,reset', 'FNDA:0,later'])
      assert.ok(lcov.split('\n').includes(line), `${line} in ${lcov}`);
    assert.doesNotMatch(lcov, /unused|invoke/);
  });

  it('should hold the merge to the required states, but no single shard', () => {
    assert.deepEqual([shards[0].code, shards[1].code, merged.code], [0, 0, 2]);
    const [{ words }] = JSON.parse(merged.stdout).entries;
    assert.ok(words.includes(`run: "a reset" (${TARGET}:${linesWith(TARGET, "'a reset'")}).`), words);
  });

  it('should give no pass to a whole search in which a required state is missing', async () => {
    const { code, stdout } = await run(
      'explore',
      `./${TARGET}`,
      ...SEARCH,
      '--seeds=1',
      `--out=${at('whole')}`,
      '--require-sometimes',
    );
    const { unmet, assertions } = JSON.parse(stdout);
    assert.deepEqual([code, unmet.map(({ name }) => name)], [2, ['a negative count', 'a reset']]);
    assert.equal(assertions.find(({ name }) => name === 'a second add').runs, 1);
  });
});

describe('the coverage of a simulated application', () => {
  const directory = temporaryDirectory();
  const inApp = (name) => `test/fixtures/coverage/app/${name}`;
  after(() => directory.remove());

  for (const [by, entry] of Object.entries({ start: 'target.ts', command: 'server.cjs' }))
    it(`should count the user's files in every run, by ${by}`, async function () {
      requirePrograms(this, 'redis-server', 'cc');
      const out = join(directory.path, by);
      const asked = ['--runtime=sim', '--seeds=2', '--coverage', `--param=by=${by}`, `--out=${out}`];
      const { stdout, stderr } = await splitbrain(
        ['explore', `./${inApp('target.ts')}`, ...SEARCH, ...asked],
        { cwd: ROOT },
      );
      assert.notEqual(stdout, '', stderr);
      const records = readFileSync(join(out, 'lcov.info'), 'utf8').split('end_of_record').slice(0, -1);
      const byFile = new Map(records.map((record) => [/^SF:(.*)/m.exec(record)[1], record]));
      const used = ['handler.ts', 'sign.cjs'].map(inApp);
      assert.deepEqual(new Set(byFile.keys()), new Set([inApp(entry), ...used]));
      for (const file of used)
        assert.deepEqual(byFile.get(file).match(/^DA:\d+,[^2]/gm), [`DA:${linesWith(file, ' unreached')},0`]);
      assert.match(byFile.get(inApp(entry)), /^DA:6,2$/m);
    });
});
