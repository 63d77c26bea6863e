/** Which users of the machine `splitbrain serve` lets in. The clients are processes with other user ids. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { skip } from '../../support/skip.ts';
import { storeRun } from '../../support/store.ts';
import { serve } from '../../support/suites/serve.ts';

const OWNER_UID = 54_321;
const OTHER_UID = 54_322;
const CLIENT = `
  const [url, method] = process.argv.slice(1);
  const response = await fetch(url, { method, redirect: 'manual', headers: { origin: new URL(url).origin } });
  console.log(response.status, await response.text());`;

/** Returns the status and the body of the response. */
async function requestAs(uid: number, url: string, method = 'GET'): Promise<string> {
  const options = { uid, gid: uid, cwd: '/', env: {} };
  return (await promisify(execFile)(process.execPath, ['-e', CLIENT, url, method], options)).stdout;
}

describe('the users that splitbrain serve lets in', () => {
  const sudoUid = process.env.SUDO_UID;
  let scratch: ReturnType<typeof temporaryDirectory> | undefined;
  let store: string;
  let run: string;

  beforeEach(function () {
    if (process.platform !== 'linux' || process.getuid() !== 0)
      skip(this, 'a client with another user id needs root on Linux');
    scratch = temporaryDirectory();
    store = join(scratch.path, 'store');
    run = storeRun(store, 1, true);
  });

  afterEach(() => {
    scratch?.remove();
    if (sudoUid === undefined) delete process.env.SUDO_UID;
    else process.env.SUDO_UID = sudoUid;
  });

  it('should let root read and delete a run, and no other user', async () => {
    await using server = await serve(store);
    const file = `${server.origin}/file?run=${run}&name=history.jsonl`;
    const deletion = `${server.origin}/delete?run=${run}`;
    assert.match(await requestAs(OTHER_UID, file), /^403 This server belongs to another user/);
    assert.match(await requestAs(OTHER_UID, deletion, 'POST'), /^403 This server belongs to another user/);
    assert.ok(existsSync(join(store, run)));
    assert.match(await requestAs(0, file), /^200 /);
    assert.match(await requestAs(0, deletion, 'POST'), /^303 /);
    assert.ok(!existsSync(join(store, run)));
  });

  it('should let in the user who started it with sudo', async () => {
    process.env.SUDO_UID = String(OWNER_UID);
    await using server = await serve(store);
    assert.match(await requestAs(OWNER_UID, `${server.origin}/favicon.ico`), /^204 /);
    assert.match(await requestAs(OTHER_UID, `${server.origin}/favicon.ico`), /^403 /);
  });

  it('should let in its own user if that is not root', async () => {
    const { geteuid } = process;
    process.geteuid = () => OWNER_UID;
    await using server = await serve(store).finally(() => (process.geteuid = geteuid));
    assert.match(await requestAs(OWNER_UID, `${server.origin}/favicon.ico`), /^204 /);
    assert.match(await requestAs(OTHER_UID, `${server.origin}/favicon.ico`), /^403 /);
  });
});
