import assert from 'node:assert/strict';
import { basename, dirname } from 'node:path';
import { findOnPath } from '../../../../harness/platform/executable.ts';

describe('findOnPath', () => {
  const { execPath } = process;
  const startDirectory = process.cwd();
  afterEach(() => process.chdir(startDirectory));

  it('should find a program in a listed directory, and not in the working directory', () => {
    process.chdir(dirname(execPath));
    assert.equal(findOnPath(basename(execPath), `:${dirname(execPath)}`), execPath);
    for (const path of ['', ':', '/missing:']) assert.equal(findOnPath(basename(execPath), path), undefined);
  });
});
