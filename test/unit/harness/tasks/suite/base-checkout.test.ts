/** Whose code the base runs, in the layouts of npm, pnpm and Yarn. `app` imports `counter`, which imports `wal`. */
import assert from 'node:assert/strict';
import { mkdirSync, realpathSync, symlinkSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { launchOnBase, prepareBase } from '../../../../../harness/tasks/suite/base-checkout.ts';
import { ROOT, temporaryDirectory } from '../../../../support/e2e/cli.ts';
import { Project } from '../../../../support/e2e/gate-project.ts';

/** Stands in for the command: loads the app as a target or as a node program, and prints whose `wal` it got. */
const LAUNCHER = `
const app = new URL('app/index.js', import.meta.url).href;
const { bundleNode } = await import('${ROOT}harness/platform/bundle.ts');
const { importUserModule } = await import('${ROOT}harness/base/loading/loader.ts');
if (process.argv[2] === 'bundle') await bundleNode(app);
else console.error('splitbrain:', await importUserModule(app).then(({ node }) => node, String));`;
const STORE = 'node_modules/.pnpm/counter@1/node_modules';
const fromTree = (file: string) => ({
  message: new RegExp(`the base commit loads ${file} from the working tree`),
});

describe("the base's checkout", () => {
  let project: Project;
  let scratch: ReturnType<typeof temporaryDirectory>;
  beforeEach(() => {
    project = new Project({});
    scratch = temporaryDirectory();
    project.write('.gitignore', 'node_modules\ndist');
    project.write('launcher.mjs', LAUNCHER);
    addPackage('app', 'app', "export * from 'counter';");
    addPackage('wal', '@my/wal', "export const node = 'base';");
  });
  afterEach(() => {
    project.remove();
    scratch.remove();
  });

  function addPackage(directory: string, name: string, code = "export * from '@my/wal';"): void {
    project.write(
      `${directory}/package.json`,
      JSON.stringify({ name, type: 'module', exports: './index.js' }),
    );
    project.write(`${directory}/index.js`, code);
  }

  function link(from: string, to: string): void {
    mkdirSync(dirname(join(project.path, from)), { recursive: true });
    symlinkSync(relative(dirname(from), to), join(project.path, from));
  }

  async function loadOnBase(how = 'import', setup?: string): Promise<string> {
    project.git('add', '--all');
    const root = realpathSync(project.path);
    const request = {
      base: { root, commit: project.commit(), home: join(root, 'app'), setup },
      scratch: scratch.path,
    };
    project.write('wal/index.js', "export const node = 'change';");
    const { signal } = new AbortController();
    const inBase = await prepareBase(request.base, scratch.path, signal);
    const launching = { store: 'unused', signal, launcher: inBase(join(root, 'launcher.mjs')) };
    return (await launchOnBase([how], launching, request)).error;
  }

  for (const [layout, inApp, inCounter] of [
    ['npm and Yarn', '.', '.'],
    ['pnpm', 'app', 'counter'],
  ]) {
    it(`should run its own workspaces in the layout of ${layout}`, async () => {
      addPackage('counter', 'counter');
      link(`${inApp}/node_modules/counter`, 'counter');
      link(`${inCounter}/node_modules/@my/wal`, 'wal');
      assert.equal(await loadOnBase(), 'base');
    });
  }

  it('should borrow a package of a third party', async () => {
    addPackage(`${STORE}/counter`, 'counter', "export const node = 'third party';");
    link('app/node_modules/counter', `${STORE}/counter`);
    assert.equal(await loadOnBase(), 'third party');
  });

  for (const how of ['import', 'bundle']) {
    it(`should refuse to ${how} a workspace through an installed package`, async () => {
      addPackage(`${STORE}/counter`, 'counter');
      link('app/node_modules/counter', `${STORE}/counter`);
      link(`${STORE}/@my/wal`, 'wal');
      await assert.rejects(loadOnBase(how), fromTree('wal/index.js'));
    });
  }

  it('should refuse an installed copy of a workspace', async () => {
    addPackage('node_modules/counter', 'counter');
    addPackage('node_modules/@my/wal', '@my/wal', "export const node = 'change';");
    await assert.rejects(loadOnBase(), fromTree('node_modules/@my/wal/index.js'));
  });

  it('should refuse an absolute path, even after a baseSetup', async () => {
    addPackage('app', 'app', `export * from '${project.path}/wal/index.js';`);
    await assert.rejects(loadOnBase('import', 'true'), fromTree('wal/index.js'));
  });

  it("should not borrow a workspace's build, which may contain the change", async () => {
    addPackage('counter', 'counter', "export * from './dist/index.js';");
    project.write('counter/dist/index.js', "export const node = 'change';");
    link('node_modules/counter', 'counter');
    assert.match(await loadOnBase(), /Cannot find module .*dist.* baseSetup/);
  });
});
