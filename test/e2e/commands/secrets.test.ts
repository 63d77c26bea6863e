/** A secret in every place that can have one: none reaches the store or the terminal, and replays still log in. */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { writeProject } from '../../support/e2e/cases.ts';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { anySecret, anyToken, findInFiles, findInText } from '../../support/secrets.ts';
import { sized } from '../../support/size.ts';

const FREE = 'shell dotenv env argument connection param login body basic logged constant'.split(' ');
const TOKENS = 'dsn file header cookie token code'.split(' ');
const anyPlanting = fc.record({
  ...Object.fromEntries(FREE.map((place) => [place, anySecret()])),
  ...Object.fromEntries(TOKENS.map((place) => [place, anyToken()])),
  dotenv: anyToken(),
  query: anySecret(['']),
});
const TEST = 'test ./target.ts --nemesis none --time-limit 1s --rate 20 --concurrency 2 --no-shrink'.split(
  ' ',
);

describe('the secrets of a run', () => {
  let project, planted;
  beforeEach(() => (project = temporaryDirectory()));
  afterEach(() => project.remove());

  const inProject = (...path) => join(project.path, ...path);

  async function plant(seed) {
    [planted] = await fc.sample(anyPlanting, { seed, numRuns: 1 });
    writeProject('secrets', { edits: [['target.ts', 'CODE', planted.code]] }, project.path);
    writeFileSync(inProject('planted.json'), JSON.stringify(planted));
    writeFileSync(inProject('.env'), `MAIL_API_KEY=${planted.dotenv}\n`);
  }

  /** Asserts the exit code, and returns the output with each run of white space as one space. */
  async function run(args, exit, env = {}) {
    const options = { cwd: project.path, env: { SHOP_PASSWORD: planted.shell, ...env } };
    const { code, stdout, stderr } = await splitbrain(args, options);
    assert.equal(code, exit, stdout + stderr);
    return (stdout + stderr).replaceAll(/\s+/g, ' ');
  }

  const withMirror = () => ['--param', `mirror=redis://:${encodeURIComponent(planted.param)}@mirror.invalid`];

  for (const seed of sized({ quick: [1], full: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10] }))
    it(`should be in no file and no output, with the secrets of seed ${seed}`, async () => {
      await plant(seed);
      const output = await run([...TEST, ...withMirror()], 1);
      assert.deepEqual(findInText(output, planted), []);
      assert.deepEqual(findInFiles(inProject('store'), planted), []);
      assert.match(output, /nodes\/n1\/data\/settings has a secret.*SPLITBRAIN_KEEP_DATA=1/);
      assert.ok(existsSync(inProject('store/latest/nodes/n1/data/seats')));
    });

  it('should be found by that search where nothing tells that they are secrets, and in data on request', async () => {
    await plant(1);
    // Without its parameter, only the server knows that value.
    await run(TEST, 1, { SPLITBRAIN_KEEP_DATA: '1' });
    const found = findInFiles(inProject('store/latest/'), planted);
    for (const place of ['nodes/n1/data/settings: env', 'history.jsonl: param', 'report.html: param'])
      assert.ok(found.includes(place), `${place} is not among ${found.join(', ')}`);
  });

  it('should leave the verdict to be checked again, and a replay asks for those that it lacks', async () => {
    await plant(1);
    await run([...TEST, ...withMirror()], 1);
    const [stored] = globSync(inProject('store/careless/2*'));
    const mirror = { SPLITBRAIN_SECRET_PARAM_MIRROR: planted.param };
    await run(['check', stored], 1);
    assert.match(await run(['replay', stored], 254), /set SPLITBRAIN_SECRET_PARAM_MIRROR /);
    assert.match(await run(['replay', stored], 254, { ...mirror, SHOP_PASSWORD: '' }), /set SHOP_PASSWORD /);
    await run(['replay', stored], 1, mirror);
    assert.deepEqual(findInFiles(inProject('store'), planted), []);
  });

  it("should come from the target's code again for a regression, which has none @full", async () => {
    await plant(1);
    await run([...TEST, ...withMirror(), '--param', 'source=code'], 1);
    // The variable may also have the whole URL.
    const env = { SPLITBRAIN_SECRET_PARAM_MIRROR: withMirror()[1].replace('mirror=', '') };
    await run(['keep', 'store/latest', '--name', 'seat'], 0, env);
    const [regression] = globSync(inProject('**/seat.json'), { exclude: ['**/node_modules'] });
    assert.deepEqual(findInText(readFileSync(regression, 'utf8'), planted), []);
    await run(['replay', regression], 1, env);
  });

  for (const first of sized({ quick: ['book'], full: ['book', 'echo'] }))
    it(`should be in no file of a search that shrinks a failure, after a first ${first}`, async () => {
      await plant(1);
      const explore =
        'explore ./target.ts --nemesis none --time-limit 1s --budget 20s --param source=constant';
      const output = await run([...explore.split(' '), '--param', `first=${first}`, ...withMirror()], 1);
      assert.deepEqual([...findInText(output, planted), ...findInFiles(inProject('store'), planted)], []);
      assert.match(output, /Shrunk to 2 operations/);
    });

  it("should include a header's key that an operation also has @full", async () => {
    await plant(1);
    await run([...TEST, ...withMirror(), '--param', 'source=header'], 1);
    assert.deepEqual(findInFiles(inProject('store'), planted), []);
    assert.match(readFileSync(inProject('store/latest/history.jsonl'), 'utf8'), /"badge":"hidden\(/);
  });

  it('should be asked for if the target has read them from a file @full', async () => {
    await plant(1);
    await run([...TEST, '--param', 'source=constant'], 1);
    const [stored] = globSync(inProject('store/careless/2*'));
    const [, variable] = /set (SPLITBRAIN_SECRET_\w+) to the value of "password: /.exec(
      await run(['replay', stored], 254),
    );
    await run(['replay', stored], 1, { [variable]: planted.constant });
  });
});
