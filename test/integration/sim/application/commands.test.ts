/**
 * The usual ways to start a server. Each program must print the same in the simulator and under the real command.
 * `tsx`, `ts-node` and `nest` are not among our dependencies, so they are compared only if they are on PATH.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Bell } from '../../../../harness/base/time.ts';
import { inheritVariables } from '../../../../harness/external/launch.ts';
import { createInstanceProgram } from '../../../../harness/external/simulated/program.ts';
import { findOnPath } from '../../../../harness/platform/executable.ts';
import { SimInstance } from '../../../../harness/simulator/application/instance.ts';
import { Simulation } from '../../../../harness/simulator/application/simulation.ts';
import { ROOT, temporaryDirectory } from '../../../support/e2e/cli.ts';

interface Start {
  readonly commands: readonly string[];
  /** By path. A text that begins with `->` makes a link. */
  readonly files: Readonly<Record<string, string>>;
  readonly env?: Readonly<Record<string, string>>;
  readonly prints: string;
}

const writeTsconfig = (compilerOptions: object): string =>
  JSON.stringify({
    compilerOptions: { module: 'commonjs', ...compilerOptions },
    'ts-node': { transpileOnly: true },
  });
const MODERN = writeTsconfig({ target: 'es2022', esModuleInterop: true, resolveJsonModule: true });
const FUNCTION = "module.exports = () => 'called';";
const DUAL_PACKAGE = {
  'node_modules/dual/package.json': '{ "exports": { "import": "./a.mjs", "require": "./b.cjs" } }',
  'node_modules/dual/a.mjs': "console.log('imported');",
  'node_modules/dual/b.cjs': "console.log('required');",
};
const IMPORT_AFTER_STATEMENT = {
  'tsconfig.json': MODERN,
  'main.ts':
    "import './first';\nprocess.env.PORT =\n '80';\nimport { port } from './config';\nconsole.log(port);\n" +
    "export * from './last';",
  'first.ts': "console.log('first');",
  'config.ts': 'export const port = process.env.PORT;',
  'last.ts': "console.log('last'); export {};",
};

const STARTS: Readonly<Record<string, Start>> = {
  'parse its arguments': {
    commands: ['node main.mjs --port 1 -s', 'npm start --silent -- --port 1 -s'],
    files: {
      'package.json': '{ "scripts": { "start": "node main.mjs" } }',
      'main.mjs': `import { parseArgs } from 'node:util';
        const options = { port: { type: 'string' }, safe: { type: 'boolean', short: 's' } };
        console.log(JSON.stringify(parseArgs({ options }).values));
        process.argv = ['', '', '--port=2'];
        console.log(parseArgs({ options }).values.port);`,
    },
    prints: '{"port":"1","safe":true}\n2',
  },
  "give its variables to Node's modules": {
    commands: ['node --no-warnings main.js'],
    env: { HOME: '/home/app', TMPDIR: '', TMP: '/scratch/', FORCE_COLOR: '1' },
    files: {
      'main.js': `const os = require('os');
        const real = new Function('return process')();
        console.log(os.homedir(), os.tmpdir(), real.env.TMP, real.execArgv.join());
        console.log(JSON.stringify(require('util').styleText('red', 'a')));`,
    },
    prints: '/home/app /scratch /scratch/ --no-warnings\n"\\u001b[31ma\\u001b[39m"',
  },
  'keep printing after a pipe to stdout': {
    commands: ['node main.mjs'],
    files: {
      'main.mjs': `import { Readable } from 'node:stream';
        await new Promise((done) => Readable.from(['a\\n']).on('close', done).pipe(process.stdout));
        console.log('b');`,
    },
    prints: 'a\nb',
  },
  'be the main CommonJS module': {
    commands: ['node .', 'node lib/main', 'node lib/main.js', './lib/main.js', './link'],
    files: {
      'package.json': '{ "main": "lib/main.js" }',
      link: '->lib/main.js',
      'lib/main.js': `#!/usr/bin/env node
        console.log(require.main === module, !module.parent, process.mainModule === module, require('./other'));`,
      'lib/other.js': 'module.exports = [require.main === module, !module.parent].join();',
    },
    prints: 'true true true false,false',
  },
  'be the main ES module, with a top-level await and JSON': {
    commands: ['node main', './main'],
    files: {
      'package.json': '{ "type": "module", "version": "1.2.3" }',
      main: `#!/usr/bin/env node
        import manifest from './package.json' with { type: 'json' };
        const { isMain } = await import('./other.js');
        console.log(import.meta.main, import.meta.url === 'file://' + process.argv[1], isMain, manifest.version);`,
      'other.js': 'export const isMain = import.meta.main;',
    },
    prints: 'true true false 1.2.3',
  },
  'see the link by which it was started': {
    commands: ['./serve'],
    files: {
      serve: '->main.js',
      'main.js': "#!/usr/bin/env node\nconsole.log(process.argv[1].split('/').pop());",
    },
    prints: 'serve',
  },
  'read files of variables': {
    commands: ['node --env-file=.env --env-file second.env --env-file-if-exists=none main.js'],
    env: { A: 'given' },
    files: {
      '.env': 'A=first\nB=first\nC=first',
      'second.env': 'C="second" # why',
      'third.env': 'C=third\nD=third',
      'main.js':
        "process.loadEnvFile('third.env'); const { A, B, C, D } = process.env; console.log(A, B, C, D);",
    },
    prints: 'given first second third',
  },
  'load what is required before what is imported': {
    commands: ['node --import ./hook.mjs -r dual main.js'],
    files: { ...DUAL_PACKAGE, 'hook.mjs': "console.log('hook');", 'main.js': "require('dual');" },
    prints: 'required\nhook',
  },
  "get npm's variables": {
    commands: ['npm run -s serve'],
    files: {
      'package.json':
        '{ "name": "shop", "version": "1.2.3", "scripts": { "serve": "MODE=live node main.js" } }',
      'main.js': `const { env } = process;
        console.log(env.MODE, env.npm_package_name, env.npm_package_version, env.npm_lifecycle_event);`,
    },
    prints: 'live shop 1.2.3 serve',
  },
  'be the main module in TypeScript': {
    commands: ['tsx main.ts', 'ts-node main.ts'],
    files: {
      ...DUAL_PACKAGE,
      'tsconfig.json': MODERN,
      'data.json': '{ "port": 1 }',
      'function.js': FUNCTION,
      'other.ts': 'export default require.main === module;',
      'main.ts': `import 'dual';
        import call from './function';
        import data from './data.json';
        export const isMain: boolean = require.main === module;
        import('./other').then((other) => console.log(isMain, call(), data.port, other.default));`,
    },
    prints: 'required\ntrue called 1 false',
  },
  'stay an ES module in a package of ES modules': {
    commands: ['tsx main.ts', 'node main.ts'],
    files: { ...DUAL_PACKAGE, 'package.json': '{ "type": "module" }', 'main.ts': "import 'dual'; await 1;" },
    prints: 'imported',
  },
  'call a namespace without esModuleInterop': {
    commands: ['ts-node main.ts'],
    files: {
      'tsconfig.json': writeTsconfig({ target: 'es2022', esModuleInterop: false }),
      'function.js': FUNCTION,
      'main.ts':
        "import * as call from './function'; import same = require('./function');\n" +
        "import('./function').then((late) => console.log(call(), call === same, call === late));",
    },
    prints: 'called true true',
  },
  'not call a namespace with esModuleInterop': {
    commands: ['ts-node main.ts', 'tsx main.ts'],
    files: {
      'tsconfig.json': MODERN,
      'function.js': FUNCTION,
      'main.ts': "import * as all from './function'; console.log(typeof all, all.default());",
    },
    prints: 'object called',
  },
  'have the interop that its module setting implies': {
    commands: ['ts-node main.ts'],
    files: {
      'tsconfig.json': writeTsconfig({ module: 'nodenext' }),
      'function.js': FUNCTION,
      'main.ts': "import * as all from './function.js'; console.log(all.default());",
    },
    prints: 'called',
  },
  'import in the order of the lines': {
    commands: ['ts-node main.ts'],
    files: IMPORT_AFTER_STATEMENT,
    prints: 'first\n80\nlast',
  },
  'import before all other lines': {
    commands: ['tsx main.ts'],
    files: IMPORT_AFTER_STATEMENT,
    prints: 'first\nlast\nundefined',
  },
  "have its decorators' metadata": {
    commands: ['nest start'],
    files: {
      'node_modules/typescript': `->${join(ROOT, 'node_modules/typescript')}`,
      'tsconfig.json': writeTsconfig({ experimentalDecorators: true, emitDecoratorMetadata: true }),
      'src/reflect.ts': 'Reflect.metadata = (key, types) => () => console.log(key, types[0].name);',
      'src/store.ts': 'export class Store {}',
      'src/main.ts': `import './reflect';
        import { Store } from './store';
        @((target) => target) export class Service { constructor(store: Store) {} }
        console.log(require.main === module);`,
    },
    prints: 'design:paramtypes Store\ntrue',
  },
  "have tsc's cycles and class fields": {
    commands: ['ts-node main.ts'],
    files: {
      'tsconfig.json': writeTsconfig({}),
      'other.ts': "import { Server } from './main'; console.log(Server);",
      'main.ts': `import './other';
        export class Server { next = this.port + 1; constructor(private port: number) {} }
        console.log(String(new Server(1).next));`,
    },
    prints: 'undefined\n2',
  },
};

function writeProject(cwd: string, files: Start['files']): void {
  for (const [path, text] of Object.entries({ 'package.json': '{}', ...files })) {
    const file = join(cwd, path);
    mkdirSync(dirname(file), { recursive: true });
    if (text.startsWith('->')) symlinkSync(text.slice('->'.length), file);
    else writeFileSync(file, text, { mode: 0o755 });
  }
}

async function simulate(cwd: string, spec: object): Promise<string> {
  const simulation = new Simulation({ seed: '1', nodes: ['n1'] });
  const placement = { id: 'n1', listen: {}, reach: {}, nodes: [] };
  const target = { targetModule: pathToFileURL(join(cwd, 'target.ts')).href };
  const down = new Bell();
  let output = '';
  const instance = new SimInstance({
    id: 'n1',
    simulation,
    program: createInstanceProgram({ name: '', spec }, placement, target, () => false),
    data: '/data',
    wall: () => simulation.world.wall(),
    output: (text) => (output += text),
    exited: () => down.ring(),
  });
  try {
    instance.start();
    await simulation.enter(() => simulation.time.sleep(60_000, down));
    return output;
  } finally {
    instance.close();
    await simulation.end();
  }
}

describe('a program that a command starts in the simulator', () => {
  const scratch = temporaryDirectory();
  after(scratch.remove);

  for (const [title, { commands, files, env, prints }] of Object.entries(STARTS))
    for (const line of commands)
      it(`should ${title}: ${line}`, async () => {
        const cwd = realpathSync(mkdtempSync(join(scratch.path, 'project-')));
        writeProject(cwd, files);
        const [command, ...args] = line.split(' ');
        if (!/^(?:tsx|ts-node|nest)$/.test(command) || findOnPath(command) !== undefined) {
          const PATH = dirname(process.execPath) + delimiter + process.env.PATH;
          const real = spawnSync(command, args, { cwd, env: { ...inheritVariables(), PATH, ...env } });
          assert.equal(String(real.stdout), `${prints}\n`, `the real command: ${real.stdout}${real.stderr}`);
        }
        assert.equal(await simulate(cwd, { command, args, env }), `${prints}\n`);
      });
});
