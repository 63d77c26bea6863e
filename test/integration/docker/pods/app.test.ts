/** The services of a compose file as an application: the proxy runs in the database's pod. */
import assert from 'node:assert/strict';
import { findEngine } from '../../../../harness/platform/docker/engine.ts';
import { ensureUserImage } from '../../../../harness/external/pods/image.ts';
import { runApp } from '../../../fixtures/external/app/run.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { requireDocker } from '../engine.ts';

describe('an application in a compose file', () => {
  const store = temporaryDirectory();
  const env = {};
  before(requireDocker);
  before(async () => {
    const options = { progress: () => undefined, signal: new AbortController().signal };
    env.IMAGE = await ensureUserImage(findEngine(), { debian: ['redis-server'] }, options);
  });
  after(store.remove);

  it('should pass under lost replies and SIGTERM if its retry is harmless', async () => {
    const line = 'server --nemesis statements:commit,terminate:web --time-limit 8s --param composed=true';
    const { read } = await runApp(line, store.path, 0, env);
    assert.match(read('nodes/web-1/node.log'), /got SIGTERM/);
  });

  it('should fail if its retry counts twice', async () => {
    const line = 'server --nemesis statements:commit --param composed=true,command=HINCRBY';
    const { findings, problem } = await runApp(line, store.path, 1, env);
    assert.match(findings, /^invariants: The invariant "counted once" is violated/);
    assert.match(JSON.stringify(problem.statements.rows), /reply lost/);
  });
});

describe('an application with a start function in Docker', () => {
  const store = temporaryDirectory();
  before(requireDocker);
  after(store.remove);

  it('should fail if an instance starts only alone', async () => {
    const { findings, problem } = await runApp('starts --runtime docker --param fails=second', store.path, 1);
    assert.match(findings, /^startup: app-\d exited while it started/);
    assert.match(JSON.stringify(problem.statements.rows), /incr migrating/i);
  });
});

describe('an application with a migration, a worker and a mock in Docker', () => {
  const store = temporaryDirectory();
  before(requireDocker);
  after(store.remove);

  it('should begin with the migrated data, and fail if the worker repeats a charge', async () => {
    const flags = '--rate 10 --time-limit 30s --no-shrink --param mounts=true,migrate=function,hasKey=false';
    const { findings, problem } = await runApp(
      `orders --runtime docker --nemesis statements:commit ${flags}`,
      store.path,
      1,
    );
    assert.match(findings, /^invariants: The invariant "charged once" is violated/);
    assert.match(JSON.stringify(problem.statements.rows), /POST \/charges[^\]]*reply lost.*POST \/charges/);
  });
});
