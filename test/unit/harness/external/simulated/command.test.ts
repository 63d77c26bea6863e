import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseNodeCommand } from '../../../../../harness/external/simulated/command.ts';

describe('the command of a simulated application', () => {
  let cwd;
  const parse = (line, env = {}) => parseNodeCommand(line.split(' '), { cwd, env });

  before(() => {
    cwd = realpathSync(mkdtempSync(join(tmpdir(), 'splitbrain-command-')));
    const scripts = { start: 'MODE=live serve --port', both: 'tsc && node main.js', nest: 'nest start' };
    writeFileSync(join(cwd, 'package.json'), `\uFEFF${JSON.stringify({ scripts })}\r\n`);
    writeFileSync(join(cwd, 'main.js'), '#!/usr/bin/env node\n', { mode: 0o755 });
    writeFileSync(join(cwd, 'main.sh'), '#!/bin/sh\n', { mode: 0o755 });
    writeFileSync(join(cwd, '.env'), 'A=file\r\nB=file\r\n');
    mkdirSync(join(cwd, 'node_modules/.bin'), { recursive: true });
    symlinkSync('../../main.js', join(cwd, 'node_modules/.bin/serve'));
  });
  after(() => rmSync(cwd, { recursive: true }));

  for (const line of [
    'node main.js --port 1',
    'node --max-old-space-size=100 --disable-warning DEP0040 --import tsx main.js --port 1',
    './main.js --port 1',
    'npx --no-install serve --port 1',
    'npx tsx main.js --port 1',
    'npx ts-node -T --files main.js --port 1',
    'npm start -- 1',
  ])
    it(`should find the script of: ${line}`, () => {
      const { script, args, preloads } = parse(line);
      assert.deepEqual([script, args, preloads], [join(cwd, 'main.js'), ['--port', '1'], []]);
    });

  it('should read preloads and variables as Node.js and npm do', () => {
    const { preloads, requires, env } = parse('node --env-file=.env -r b main.js', {
      A: 'given',
      NODE_OPTIONS: '--import=a',
    });
    assert.deepEqual([preloads, requires, env.A, env.B], [['a'], ['b'], 'given', 'file']);
    assert.equal(parse('npm run start').env.MODE, 'live');
  });

  describe('nest start', () => {
    const configure = (text) => writeFileSync(join(cwd, 'nest-cli.json'), text);
    const withPlugins = (...plugins) => JSON.stringify({ compilerOptions: { plugins } });
    before(() => {
      mkdirSync(join(cwd, 'src'));
      for (const name of ['main.ts', 'worker.ts']) writeFileSync(join(cwd, 'src', name), '');
    });
    afterEach(() => rmSync(join(cwd, 'nest-cli.json'), { force: true }));

    it('should run the source of the entry file', () => {
      assert.equal(parse('npm run nest').script, join(cwd, 'src/main.ts'));
      configure('\uFEFF{ "sourceRoot": ".", "entryFile": "src/worker" }\r\n');
      assert.equal(parse('npx nest start').script, join(cwd, 'src/worker.ts'));
      configure(withPlugins('@nestjs/swagger/plugin'));
      assert.equal(parse('nest start').script, join(cwd, 'src/main.ts'));
    });

    for (const [line, config, why] of [
      ['nest start --watch', '{}', '"nest start --watch" is not simulated'],
      ['nest start', '{', 'nest-cli.json is not JSON'],
      ['nest start', '{ "entryFile": null }', 'src/null.ts'],
      ['nest start', withPlugins({ name: '@nestjs/graphql' }), 'compiler plugin @nestjs/graphql'],
    ])
      it(`should say what to write instead: ${why}`, () => {
        configure(config);
        assert.throws(() => parse(line), { message: new RegExp(`${why}.* nest build, .*dist/main`) });
      });
  });

  for (const [line, message] of [
    ['./main.sh', /main\.sh is not a script for Node; .* --runtime process/],
    ['node --watch main.js', /flag --watch is not simulated/],
    ['tsx watch main.js', /"tsx watch" is not simulated/],
    ['node', /names no script/],
    ['node --env-file none main.js', /there is no file .*none/],
    ['npm run both', /"both" .* needs a shell/],
    ['npm run none', /has no script "none"/],
  ])
    it(`should refuse: ${line}`, () => assert.throws(() => parse(line), { name: 'UsageError', message }));
});
