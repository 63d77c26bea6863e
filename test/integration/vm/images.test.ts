/** A run repeats on another machine only if the images are the same there, byte for byte. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { AS_NOBODY } from '../../fixtures/barrier/machines.ts';
import { ROOT, temporaryDirectory } from '../../support/e2e/cli.ts';
import { skipUnlessRequired } from '../../support/programs.ts';
import { requireVm } from '../../support/vm.ts';

const APT_LISTS = '/var/lib/apt/lists';

describe('the image of a guest', () => {
  let scratch;

  /** Prints `expression` in a new process, which has the exports of a file of vm/images as `images`. */
  const evaluate = (file: string, expression: string, { prefix = [], env = {} } = {}): string => {
    const source = `
      import * as images from ${JSON.stringify(join(ROOT, 'harness/external/vm/images', file))};
      const watch = { progress() {}, signal: new AbortController().signal };
      console.log(${expression});`;
    const [program, ...words] = [...prefix, process.execPath, '--input-type=module', '--eval', source];
    return execFileSync(program, words, { cwd: scratch.path, env: { ...process.env, ...env } }).toString();
  };

  beforeEach(async function () {
    await requireVm(this);
    scratch = temporaryDirectory();
    chmodSync(scratch.path, 0o777);
  });
  afterEach(() => scratch?.remove());

  it('should be the same for root and for an ordinary user, and differ for other files', function () {
    if (process.getuid() !== 0) skipUnlessRequired(this, 'only root can become another user');
    const squash = (name: string, file: string, prefix = []): string => {
      mkdirSync(join(scratch.path, name));
      chmodSync(join(scratch.path, name), 0o777);
      execFileSync('tar', ['-C', ROOT, '-cf', join(scratch.path, name, 'files.tar'), file]);
      const built = `await images.squashArchive('${name}/files.tar', '${name}', watch.signal)`;
      return evaluate('squash.ts', `(${built}).hash`, { prefix });
    };
    const ofRoot = squash('root', 'package.json');
    assert.equal(squash('nobody', 'package.json', AS_NOBODY), ofRoot);
    assert.notEqual(squash('other', 'README.md'), ofRoot);
  });

  it("should be the same after a second installation from Debian, which leaves this machine's apt alone", () => {
    const lists = readdirSync(APT_LISTS);
    const install = (name: string): string =>
      evaluate('debian.ts', `(await images.provideDebianImage(['socat'], watch)).about.hash`, {
        env: { HOME: join(scratch.path, name), XDG_CACHE_HOME: join(scratch.path, name) },
      });
    assert.equal(install('second'), install('first'));
    assert.deepEqual(readdirSync(APT_LISTS), lists);
  });
});
