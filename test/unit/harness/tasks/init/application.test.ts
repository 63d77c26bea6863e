/** The target that init writes for a project's own server. test/e2e/gate/init-app.test.ts runs one. */
import assert from 'node:assert/strict';
import { mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { transformSync } from 'esbuild';
import { createExample } from '../../../../../harness/tasks/init/example.ts';
import { findPackageManager } from '../../../../../harness/tasks/init/package-manager.ts';
import { temporaryDirectory } from '../../../../support/e2e/cli.ts';

const SERVER = { type: 'module', scripts: { start: 'node .' }, dependencies: { pg: '8' } };

describe("init's target for an application", () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  function createProject(manifest: object, files = {}): string {
    const project = mkdtempSync(join(scratch.path, 'project-'));
    for (const [name, content] of Object.entries({ 'package.json': JSON.stringify(manifest), ...files }))
      writeFileSync(join(project, name), content);
    return project;
  }

  const generate = (project: string) => createExample(project, 'app', findPackageManager(project));
  const writeTarget = (manifest: object, files = {}) =>
    generate(createProject(manifest, files)).files[0].text;

  it('should be the shop unless the project has a start script', () => {
    const listPaths = (manifest) => generate(createProject(manifest)).files.map(({ path }) => path);
    assert.deepEqual(listPaths(SERVER), ['app.target.ts', 'splitbrain.config.ts']);
    assert.deepEqual(listPaths({ ...SERVER, scripts: {} }), [
      'shop.ts',
      'shop.target.ts',
      'splitbrain.config.ts',
    ]);
  });

  it('should never read .env, also not through a link', () => {
    const project = createProject(SERVER, { '.env': 'FROM_FILE=true' });
    symlinkSync('.env', join(project, '.env.example'));
    assert.doesNotMatch(generate(project).files[0].text, /FROM_FILE/);
    writeFileSync(join(project, '.env.sample'), 'FROM_FILE=true');
    assert.match(generate(project).files[0].text, /FROM_FILE: 'true'/);
  });

  it('should copy no secret or address from any file', () => {
    const address = 'ann:hunter2@hunter2.example.com/hunter2';
    const scripts = Object.fromEntries(['start', 'migrate'].map((name) => [name, 'KEY=hunter2 node .']));
    const values = ['hunter2', `postgres://${address}`, `amqp://${address}`, `hunter2://${address}`];
    const names = ['DB_URL', 'DB_HOST', 'DB_NAME', 'APP_URL', 'API_KEY', 'MAX_SIZE', 'NODE_ENV', 'OTHER'];
    for (const value of values) {
      const example = names.map((name) => `${name}=${value}`).join('\n');
      const text = writeTarget({ scripts }, { '.env.example': example, Procfile: `mail: node . ${value}` });
      assert.doesNotMatch(text, /hunter2|example\.com/);
      for (const name of [...names, 'mail_worker']) assert.ok(text.includes(name), name);
    }
  });

  it('should keep odd names as text', () => {
    const worker = 'worker:\'"`${x}\\\n*/';
    const manifest = { name: "@me/it's", scripts: { start: '', [worker]: '', '//': ['a comment'] } };
    const text = writeTarget(manifest, { '.env.template': 'spring.mail-size=1' });
    transformSync(text, { loader: 'ts' });
    assert.ok(text.includes(`args: ['run', ${JSON.stringify(worker)}]`), text);
    assert.match(text, /'spring\.mail-size': '1'/);
  });

  it('should read an example as Windows saves it', () => {
    const example = 'DB_HOST=a\n# DB_PORT=1\nDEBUG="true"\n';
    const saved = `\uFEFF${example.replaceAll('\n', '\r\n')}`;
    const expected = writeTarget(SERVER, { '.env.example': example });
    assert.match(expected, /DB_HOST: db\.host,\s+DEBUG: 'true',\s+DB_PORT: db\.port/);
    for (const encoding of ['utf8', 'utf16le'] as const)
      assert.equal(writeTarget(SERVER, { '.env.example': Buffer.from(saved, encoding) }), expected);
  });

  it('should say if it has found no database, and ask for the driver that MySQL needs', () => {
    assert.match(writeTarget({ ...SERVER, dependencies: {} }), /TODO: init found no/);
    assert.doesNotMatch(writeTarget(SERVER), /TODO: init found no/);
    const project = createProject({ ...SERVER, dependencies: { mariadb: '3' } });
    assert.deepEqual(generate(project).packages, ['fast-check', 'mysql2']);
  });
});
