/** A failure that depends on an environment variable cannot be replayed as a pass without it. */
import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { assertMended } from '../../../harness/api/mended.ts';
import { splitbrain } from '../../support/e2e/cli.ts';
import { FlawedProject } from '../../support/e2e/flawed-project.ts';

const LICENCE = 'c4n4ry-9f3k2m7q';
const ORIGINAL = { BUG: 'no sync', LICENSE_KEY: LICENCE };
const OPTIONS = '--runtime sim --workload counting --nemesis kill:leader --time-limit 6s';

describe('a failure that was found with environment variables', () => {
  let project, found, directory, repro;
  before(async () => {
    project = new FlawedProject([]);
    const flaws = 'FLAWS = [process.env.BUG, process.env.LICENSE_KEY, process.env.OTHER_BUG]';
    project.write('flawed.ts', project.read('flawed.ts').replace('FLAWS = []', flaws));
    found = await run(`explore ./flawed.ts ${OPTIONS} --seeds 1..50 --jobs 1`, { ...ORIGINAL, UNREAD: 'x' });
    repro = /replay (\S+repro\.json)/.exec(found.output)[1];
    directory = join(repro, '..');
  });
  after(() => project.remove());

  async function run(line, env = {}) {
    const { code, stdout, stderr } = await splitbrain(line.split(' '), { cwd: project.path, env });
    return { code, output: (stdout + stderr).replaceAll(/\s+/g, ' ') };
  }

  it('should store the names, and the values that are not secret', () => {
    const { environment } = JSON.parse(project.read(repro)).scenario;
    assert.deepEqual(environment, { BUG: 'no sync', LICENSE_KEY: true, OTHER_BUG: null });
  });

  it('should have those values before each command that repeats it', () => {
    const commands = [found.output, project.read(repro), project.read(`${directory}/summary.md`)].flatMap(
      (text) => text.match(/.{0,14}npx splitbrain (?:replay [^<]|explore)/g),
    );
    assert.ok(commands.length >= 3);
    for (const command of commands) assert.match(command, /^BUG='no sync' npx/);
  });

  it('should fail again with the same values', async () => {
    const { code, output } = await run(`replay ${repro}`, ORIGINAL);
    assert.equal(code, 1, output);
    assert.doesNotMatch(output, /original run had/);
  });

  it('should be unknown without them, from its repro, from its directory and in a later check', async () => {
    for (const line of [`replay ${repro}`, `replay ${directory}`, 'check store/latest']) {
      const { code, output } = await run(line, { BUG: 'slow start' });
      assert.equal(code, 2, output);
      assert.match(output, /original run had BUG='no sync' and LICENSE_KEY set/);
    }
  });

  it('should still fail if it fails with other values @full', async () => {
    const { code, output } = await run(`replay ${repro}`, { OTHER_BUG: 'no sync' });
    assert.equal(code, 1, output);
    assert.match(output, /original run had .*OTHER_BUG unset/);
  });

  it('should not count as fixed in a generated test without them', async () => {
    await assert.rejects(assertMended(join(project.path, repro)), /found with BUG='no sync'/);
  });

  it('should pass as a regression only with them, once the bug is fixed', async () => {
    assert.equal((await run(`keep ${repro}`, ORIGINAL)).code, 0);
    assert.equal(globSync('regressions/**/*.json', { cwd: project.path }).length, 1);
    const suite = 'suite --jobs 1 --grep regression';
    const without = await run(suite);
    assert.equal(without.code, 2, without.output);
    assert.match(without.output, /found with BUG='no sync'/);
    const broken = await run(suite, ORIGINAL);
    assert.equal(broken.code, 1, broken.output);
    assert.match(broken.output, /BUG='no sync' npx splitbrain replay/);
    project.write('flawed.ts', project.read('flawed.ts').replace("has('no sync')", 'false'));
    const fixed = await run(suite, ORIGINAL);
    assert.equal(fixed.code, 0, fixed.output);
  });
});
