import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  symlinkSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { learnVariables } from '../../../../harness/base/secrets/variables.ts';
import { HiddenOutput } from '../../../../harness/store/hidden-output.ts';
import { hideInRunFiles } from '../../../../harness/store/run-secrets.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { until } from '../../../support/until.ts';

const SECRET = 'f8Il3Es6Kq';
const MIB = 2 ** 20;

describe('the files of a run', () => {
  let directory;
  before(() => learnVariables({ FILES_KEY: SECRET }));
  beforeEach(() => (directory = temporaryDirectory()));
  afterEach(() => directory.remove());

  const at = (name) => join(directory.path, name);
  function write(name, content) {
    mkdirSync(dirname(at(name)), { recursive: true });
    writeFileSync(at(name), content, 'latin1');
  }

  it('should lose the secrets of a log, and keep its other bytes', () => {
    const lines = `${'\xFF line\n'.repeat(MIB / 4)}`;
    write('nodes/n1/node.log', `${lines}${SECRET}`);
    assert.deepEqual(hideInRunFiles(directory.path), []);
    assert.ok(readFileSync(at('nodes/n1/node.log'), 'latin1') === `${lines}hidden(FILES_KEY)`);
  });

  it('should lose a data file with a secret, also across two blocks, and keep the others', () => {
    write('nodes/n1/data/wal', `${'\0'.repeat(MIB - 4)}${SECRET}`);
    write('nodes/n1/data/state.json', '{"password":"of a test user"}');
    assert.match(hideInRunFiles(directory.path)[0], /^nodes\/n1\/data\/wal has a secret/);
    assert.deepEqual(readdirSync(at('nodes/n1/data')), ['state.json']);
    assert.equal(readFileSync(at('nodes/n1/data/state.json'), 'utf8'), '{"password":"of a test user"}');
  });

  it('should have their data searched only if the user has configured a secret', () => {
    write('nodes/n1/data/wal', 'data');
    // This process knows a secret already, so a new process counts how often it opens the file.
    const program = `
      import fs from 'node:fs';
      import { syncBuiltinESMExports } from 'node:module';
      import { mock } from 'node:test';
      import { learnVariables } from '${import.meta.resolve('../../../../harness/base/secrets/variables.ts')}';
      import { removeSecretData } from '${import.meta.resolve('../../../../harness/store/run-secrets.ts')}';
      const open = mock.method(fs, 'openSync');
      syncBuiltinESMExports();
      for (const variables of [{}, { FILES_KEY: '${SECRET}' }]) {
        learnVariables(variables);
        removeSecretData(process.argv[1]);
        console.log(String(open.mock.calls.filter((call) => call.arguments[0].endsWith('wal')).length));
      }`;
    const output = execFileSync(process.execPath, ['--input-type=module', '-e', program, directory.path]);
    assert.equal(output.toString(), '0\n1\n');
  });

  it('should not include those that a link leads to', () => {
    write('home/key', SECRET);
    write('run/nodes/n1/data/key', SECRET);
    symlinkSync(at('home'), at('run/nodes/n1/data/home'));
    hideInRunFiles(at('run'));
    assert.deepEqual([at('home/key'), at('run/nodes/n1/data/key')].map(existsSync), [true, false]);
  });

  it("should get a command's lines as they come, without a secret that comes in two pieces", async () => {
    const output = new HiddenOutput(at('tests.log'));
    const read = () => readFileSync(at('tests.log'), 'utf8');
    try {
      writeSync(output.descriptor, `first\n${SECRET.slice(0, 7)}`);
      await until(() => read() !== '');
      assert.deepEqual([read(), readdirSync(directory.path)], ['first\n', ['tests.log']]);
      writeSync(output.descriptor, SECRET.slice(7));
    } finally {
      output.close();
    }
    assert.equal(read(), 'first\nhidden(FILES_KEY)');
  });
});
