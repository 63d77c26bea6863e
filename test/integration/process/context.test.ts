/** The context of a node that is a local process. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { processRuntime } from '../../../harness/programs/process/runtime.ts';
import { testAssertions } from '../node-assertions.ts';
import { CONTEXT_PLAN, testContext } from '../node-context.ts';

describe('the context of a node process', () => {
  let cluster, directory;
  before(() => {
    directory = mkdtempSync(join(tmpdir(), 'splitbrain-context-'));
    const plan = { runId: `context-${process.pid}`, options: {}, seed: '1', progress: () => undefined };
    cluster = processRuntime.create({ ...plan, ...CONTEXT_PLAN, directory });
    return cluster.start();
  });
  after(async () => {
    await cluster.stop();
    rmSync(directory, { recursive: true, force: true });
  });

  testContext(() => cluster);
  testAssertions(
    () => cluster,
    () => directory,
  );
});
