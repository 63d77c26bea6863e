/**
 * Follows each page of docs/tasks in a real shell, in a new project that has installed the packed archive. A page
 * therefore cannot rely on anything that only a checkout has. Set SPLITBRAIN_ARCHIVE to skip the packing.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync, globSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { basename, delimiter, dirname, join } from 'node:path';
import { ensureUserImage } from '../../../../harness/external/pods/image.ts';
import { findEngine } from '../../../../harness/platform/docker/engine.ts';
import { STAND_INS, buildStandIn } from '../../../fixtures/external/stand-in-images.ts';
import { requireDocker } from '../../../integration/docker/engine.ts';
import { ROOT, colourless, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { follow, sectionsOf } from '../../../support/e2e/page-steps.ts';
import { requirePrograms } from '../../../support/programs.ts';

/** The programs that each page needs besides Node.js. */
const NEEDS = {
  'typescript-server': ['docker'],
  'python-races': ['python3'],
  'go-server': ['go', 'docker'],
  'repeat-a-go-failure': ['go', 'qemu-system-x86_64'],
  'compose-on-github-actions': ['docker'],
  testcontainers: ['docker'],
  'own-checker': [],
  'fast-check': [],
  mocha: [],
  'read-a-cycle': [],
  'read-a-shrunk-failure': [],
};

/** npm adds the folders of this checkout's packages to PATH, and a user's shell has none of them. */
const PATH = process.env.PATH.split(delimiter).filter((path) => !path.includes('node_modules'));

function runInShell(cwd, line, variables = {}) {
  // Other tests run with variables that a reader does not have, such as SPLITBRAIN_NO_SHRINK.
  const inherited = Object.entries(colourless()).filter(([name]) => !name.startsWith('SPLITBRAIN_'));
  const env = {
    ...Object.fromEntries(inherited),
    PATH: [dirname(process.execPath), ...PATH].join(delimiter),
    npm_config_prefer_offline: 'true',
    // Where pip's packages come from a local index, its default of five retries waits 8 s for each package.
    PIP_RETRIES: '1',
    // Without a compiler, npm leaves out the optional add-ons of ssh2, which take most of an installation's time.
    ...(line.includes('npm install') && { CC: 'false', CXX: 'false' }),
    ...variables,
  };
  return new Promise((resolve) => {
    execFile('bash', ['-c', line], { cwd, env }, (error, stdout, stderr) => {
      resolve({ code: error === null ? 0 : Number(error.code), stdout, stderr });
    });
  });
}

async function pack(destination) {
  const { code, stdout, stderr } = await runInShell(ROOT, `npm pack --pack-destination '${destination}'`);
  assert.equal(code, 0, stdout + stderr);
}

/** The page's Compose file names images of a registry. Its variables let a local image stand in for them. */
async function provideComposeImages(project) {
  const watch = { progress: () => undefined, signal: new AbortController().signal };
  const image = await ensureUserImage(findEngine(), { debian: ['redis-server'] }, watch);
  writeFileSync(join(project, '.env'), `NODE_IMAGE=${image}\nREDIS_IMAGE=${image}\n`);
}

describe('the task pages', () => {
  const scratch = temporaryDirectory();
  const installed = join(scratch.path, 'installed');
  after(scratch.remove);

  before(async () => {
    mkdirSync(installed);
    if (process.env.SPLITBRAIN_ARCHIVE === undefined) await pack(scratch.path);
    const ARCHIVE = process.env.SPLITBRAIN_ARCHIVE ?? globSync(join(scratch.path, '*.tgz'))[0];
    // Each page sends its reader to the first section of the tutorial.
    const [, installing] = sectionsOf('docs/tutorial.md');
    await follow(installing, installed, (line) => runInShell(installed, line, { ARCHIVE }));
  });

  it('should all be followed here', () => {
    const pages = readdirSync(join(ROOT, 'docs/tasks')).map((file) => basename(file, '.md'));
    assert.deepEqual(pages.toSorted(), Object.keys(NEEDS).toSorted());
  });

  for (const [page, programs] of Object.entries(NEEDS)) {
    it(`should work as written: ${page}`, async function () {
      if (programs.includes('docker')) await requireDocker.call(this);
      requirePrograms(this, ...programs.filter((program) => program !== 'docker'));
      const project = join(scratch.path, page);
      cpSync(installed, project, { recursive: true, verbatimSymlinks: true });
      if (page === 'compose-on-github-actions') await provideComposeImages(project);
      // The page names the official image, and no registry may answer here.
      const variables =
        page === 'testcontainers' ? await buildStandIn('postgres:15').then(() => STAND_INS) : {};
      await follow(sectionsOf(`docs/tasks/${page}.md`).flat(), project, (line) =>
        runInShell(project, line, variables),
      );
    });
  }
});
