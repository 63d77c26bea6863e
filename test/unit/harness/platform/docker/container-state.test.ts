/** Finds out how a container ended, on engines that report it late. */
import assert from 'node:assert/strict';
import type { NodeState } from '../../../../../harness/cluster/cluster.ts';
import {
  diedOfMemory,
  describeExit,
  stateAfterFailure,
} from '../../../../../harness/platform/docker/container-state.ts';

/** Milliseconds after which no more news is expected. */
const SOON_MS = 100;

/** Returns the answers one after another, then repeats the last one. */
function saying<T>(...answers: readonly T[]): { readonly look: () => Promise<T> } {
  let asked = 0;
  return { look: () => Promise.resolve(answers[Math.min(asked++, answers.length - 1)] as T) };
}

describe('state of containers', () => {
  const failure = new Error('exit code 126');

  it('should explain a failure by the state, even if the engine reports it late', async () => {
    assert.equal(await stateAfterFailure(failure, 'running', saying<NodeState>('paused').look), 'paused');
    const late = saying<NodeState>('running', 'running', 'down');
    assert.equal(await stateAfterFailure(failure, 'running', late.look), 'down');
  });

  it('should not change a failure without a state that explains it', async () => {
    await assert.rejects(
      stateAfterFailure(failure, 'running', saying<NodeState>('running').look, SOON_MS),
      failure,
    );
    await assert.rejects(
      stateAfterFailure(failure, 'paused', saying<NodeState>('paused').look, SOON_MS),
      failure,
    );
    const silent = (): Promise<NodeState> => Promise.reject(new Error('no answer'));
    await assert.rejects(stateAfterFailure(failure, 'running', silent, SOON_MS), failure);
  });

  it('should take a kill after a memory fault for its effect, although the engine never says so', () => {
    assert.equal(diedOfMemory({ ExitCode: 137, OOMKilled: false }), true);
    assert.equal(diedOfMemory({ ExitCode: 1, OOMKilled: true }), true);
    assert.equal(diedOfMemory({ ExitCode: 1, OOMKilled: false }), false);
  });

  it('should only suspect memory if a container was killed without a fault', () => {
    assert.equal(describeExit({ ExitCode: 137, OOMKilled: true }), 'exit code 137, out of memory');
    assert.equal(describeExit({ ExitCode: 137, OOMKilled: false }), 'exit code 137, perhaps out of memory');
    assert.equal(describeExit({ ExitCode: 1, OOMKilled: false }), 'exit code 1');
  });
});
