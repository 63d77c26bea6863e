/**
 * `splitbrain list` with a name says which requests a node must answer for a workload.
 */
import assert from 'node:assert/strict';
import { runCommand, shareCommandProcess } from '../../support/e2e/command-lines.ts';

describe('splitbrain list <name>', () => {
  shareCommandProcess();
  it('should show the operations of a workload', async () => {
    const { code, stdout } = await runCommand(['list', 'register']);
    assert.equal(code, 0);
    assert.match(
      stdout,
      /^register \(--workload\): read, write[^]*\n {2}write +\{ key, value \} sets the value/,
    );
  });

  it('should show a workload that belongs to one target', async () => {
    assert.match(
      (await runCommand(['list', 'job-control'])).stdout,
      /^job-control \(--workload\): [^]*\n {2}cancel /,
    );
  });

  it('should suggest the name that was probably meant', async () => {
    const { code, stderr } = await runCommand(['list', 'regster']);
    assert.equal(code, 254);
    assert.match(
      stderr,
      /no target, workload, fault, runtime, model or report is named "regster" \(did you mean register\?\)/,
    );
  });
});
