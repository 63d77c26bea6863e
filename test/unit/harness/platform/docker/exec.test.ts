/** Runs commands in containers, on engines that report their end in different ways. */
import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import type Docker from 'dockerode';
import type { DockerEngine } from '../../../../../harness/platform/docker/engine.ts';
import { execIn } from '../../../../../harness/platform/docker/exec.ts';

type End = Pick<Docker.ExecInspectInfo, 'ExitCode' | 'Running'>;

/** An engine that reports these ends one after another. */
function engineSaying(...ends: End[]): DockerEngine {
  const exec = {
    start: () => Promise.resolve(Readable.from([])),
    inspect: () => Promise.resolve(ends.shift()),
  };
  const docker = { getContainer: () => ({ exec: () => Promise.resolve(exec) }) } as unknown as Docker;
  const engine: Pick<DockerEngine, 'ask'> = { ask: (_, request) => request(docker) };
  return engine as DockerEngine;
}

describe('commands in containers', () => {
  const exitCodeOf = async (...ends: End[]): Promise<number> =>
    (await execIn(engineSaying(...ends), 'n1', ['true'])).exitCode;

  it('should end with the exit code, even if the engine reports it after the output has ended', async () => {
    const ended: End = { ExitCode: 0, Running: false };
    assert.equal(await exitCodeOf(ended), 0);
    assert.equal(await exitCodeOf({ ExitCode: null, Running: true }, ended), 0);
  });

  it('should never count as a success without an exit code', async () => {
    assert.equal(await exitCodeOf({ ExitCode: null, Running: false }), -1);
  });
});
