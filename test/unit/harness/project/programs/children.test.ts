import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { quoted } from '../../../../../harness/base/shell.ts';
import { bundlePreload } from '../../../../../harness/external/origins/tracer.ts';
import { rewriteEnv } from '../../../../../harness/project/programs/launch.ts';
import { writeWrappers } from '../../../../../harness/project/wrappers.ts';
import { ROOT, temporaryDirectory } from '../../../../support/e2e/cli.ts';

describe('the children of a process with the preloaded script', () => {
  const scratch = temporaryDirectory();
  const inScratch = (name) => join(scratch.path, name);
  const option = `--require ${JSON.stringify(inScratch('preload.cjs'))}`;
  const path = `${dirname(process.execPath)}:/usr/bin:/bin`;

  before(async () => {
    const routes = { servers: { postgres: 1 }, ownPorts: [1], kinds: {} };
    const script = await bundlePreload(join(ROOT, 'harness/project/migration-main.ts'));
    const mark = `const SETTINGS = ${JSON.stringify(routes)}; globalThis.isLoaded = true;`;
    writeFileSync(inScratch('preload.cjs'), mark + script);
    const report = '[globalThis.isLoaded, process.env.SPLITBRAIN_MARK, process.env.SECRET].join()';
    writeFileSync(inScratch('child.cjs'), `console.log(${report})`);
    // As Yarn 1 writes them.
    mkdirSync(inScratch('yarn'));
    for (const name of ['yarn/node', 'yarn/yarn'])
      writeFileSync(inScratch(name), `#!/bin/sh\nexec ${quoted(process.execPath)} "$@"`, { mode: 0o755 });
    writeWrappers(inScratch('bin'), path, option, routes, {});
  });
  after(() => scratch.remove());

  function run(code) {
    const program = `const [node, stdio, env] = [process.execPath, 'inherit', {}];
      const { exec, execFileSync, execSync, fork, spawnSync } = child_process;
      const { Worker, SHARE_ENV } = worker_threads;
      const likeYarn = { stdio, env: { PATH: process.cwd() + '/yarn:' + process.env.PATH } };
      ${code}`;
    const env = { PATH: path, NODE_OPTIONS: option, SPLITBRAIN_MARK: 'mark', SECRET: 'secret' };
    return execFileSync(process.execPath, ['-e', program], { cwd: scratch.path, env, encoding: 'utf8' });
  }

  for (const code of [
    "execFileSync(node, ['child.cjs'], { stdio, env })",
    "spawnSync('node child.cjs', { stdio, env, shell: true })",
    "fork('child.cjs', { env, execArgv: [] })",
    "exec('NODE_OPTIONS= node child.cjs', { env }).stdout.pipe(process.stdout)",
    "execSync('env -i ' + JSON.stringify(node) + ' child.cjs', { stdio })",
    "execSync('NODE_OPTIONS= node child.cjs', likeYarn)",
    "execSync('NODE_OPTIONS= yarn child.cjs', likeYarn)",
    "new (class extends Worker {})('./child.cjs', { env, execArgv: [] })",
  ])
    it(`should load it, without the parent's other variables, after ${code}`, () =>
      assert.equal(run(code), 'true,mark,\n'));

  for (const code of [
    "execSync('node child.cjs', { stdio })",
    "delete process.env.NODE_OPTIONS; spawnSync(node, ['child.cjs'], { stdio })",
    "delete process.env.NODE_OPTIONS; new Worker('./child.cjs', { env: SHARE_ENV, execArgv: [] })",
  ])
    it(`should load it, with the parent's variables, after ${code}`, () =>
      assert.equal(run(code), 'true,mark,secret\n'));
});

describe('a call of env', () => {
  const call = { env: { PATH: '/w:/a', NODE_OPTIONS: '-r own' } };
  const rewrite = (line) =>
    rewriteEnv({ ...call, args: line.split(' ') }, { wrappers: '/w', option: '-r' }).args.join(' ');

  for (const [given, expected = given] of [
    ['A=1 node -i', 'A=1 NODE_OPTIONS=-r own PATH=/w:/a node -i'],
    ['-u NODE_OPTIONS -C /c node', '-u NODE_OPTIONS -C /c NODE_OPTIONS=-r PATH=/w:/a node'],
    ['- PATH=/b node', '- PATH=/b NODE_OPTIONS=-r PATH=/w:/b node'],
    ['-i A=1'],
  ])
    it(`should be ${expected} for ${given}`, () => assert.equal(rewrite(given), expected));
});
