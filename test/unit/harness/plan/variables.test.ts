import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { listInheritedVariables, listTargetVariables } from '../../../../harness/plan/variables.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';

const SHELL = { BUG: 'x', APP_MODE: 'fast', UNREAD: '1', PATH: '/bin', DATABASE_URL: 'postgres://db/shop' };

describe('the environment variables of a run', () => {
  let project;
  beforeEach(() => (project = temporaryDirectory()));
  afterEach(() => project.remove());

  function write(files) {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(project.path, name)), { recursive: true });
      writeFileSync(join(project.path, name), text);
    }
  }

  function list(source, files = {}, target = {}) {
    write({ 'target.ts': source, ...files });
    const modules = { targetModule: pathToFileURL(join(project.path, 'target.ts')).href };
    return [...new Set(listTargetVariables({ modules, target }, SHELL))].sort();
  }

  const SOURCES = {
    'const bug = process.env.BUG;': ['BUG'],
    "const env = () => ({ bug: process.env?.['BUG'] === 'x', fix: process.env.FIX });": ['BUG', 'FIX'],
    "const {\r\n  BUG: bug = 'none',\r\n  FIX,\r\n} = process.env;": ['BUG', 'FIX'],
    "const read = (name) => process.env[name]; read('BUG');": ['BUG'],
    'const read = (name) => process.env[`APP_${name}`];': ['APP_MODE'],
    "import { env } from 'node:process'; env.BUG;": ['BUG'],
    'schema({ BUG: text() }).parse(process.env);': ['BUG'],
    "process.env.BUG ??= 'none';": ['BUG'],
    'process.env.RUN = random(); use(process.env.RUN);': [],
    'const env = { BUG: 1, PATH: process.env.PATH };': [],
  };
  for (const [source, names] of Object.entries(SOURCES))
    it(`should be [${names}] for ${JSON.stringify(source)}`, () => assert.deepEqual(list(source), names));

  it("should come from the target's imports and its node program, but not from packages or other files", () => {
    const files = {
      'lib/settings.ts': "import '../target.ts'; import 'driver'; process.env.IMPORTED",
      'node.ts': 'process.env.OF_PROGRAM',
      'other.ts': 'process.env.BUG',
      'node_modules/driver/index.js': 'process.env.OF_PACKAGE',
    };
    const variants = { broken: { nodeModule: pathToFileURL(join(project.path, 'node.ts')).href } };
    assert.deepEqual(list("import './lib/settings.js';", files, { variants }), ['IMPORTED', 'OF_PROGRAM']);
  });

  it('should include what the project reads only if the target passes the shell on', () => {
    const files = { 'server/main.go': 'os.Getenv("BUG"); os.Getenv("FIX")' };
    assert.deepEqual(list('service({ env: {} })', files), []);
    assert.deepEqual(list('service({ env: { ...process.env } })', files), ['BUG']);
  });

  for (const [name, text] of Object.entries({
    'app.py': 'os.environ.get("BUG"); os.environ["DATABASE_URL"]',
    'src/main.rs': 'env::var("BUG")',
    'test/app.test.js': 'if (process.env.BUG) fail(process.env.PATH)',
    'package.json': '{ "scripts": { "test": "node --test ${BUG}" } }',
  }))
    it(`should include for a command what ${name} reads, and nothing else of the shell`, () => {
      write({ [name]: text, 'node_modules/driver/index.js': 'process.env.UNREAD' });
      assert.deepEqual(listInheritedVariables(project.path, ['npm test'], SHELL), ['BUG']);
    });

  it('should include what the command itself reads', () => {
    assert.deepEqual(listInheritedVariables(project.path, ['./tests --mode $APP_MODE'], SHELL), ['APP_MODE']);
  });
});
