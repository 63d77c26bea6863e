import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  type Bug,
  SERVERS,
  SOURCES,
  copyServers,
  readBugs,
} from '../../../../tools/mutants/yardstick/bugs.ts';

describe('the bugs of the yardstick', () => {
  let bugs: Bug[];
  let directory: string;
  before(async () => {
    bugs = await readBugs();
    directory = mkdtempSync(join(tmpdir(), 'yardstick-'));
  });
  after(() => rmSync(directory, { recursive: true }));

  it('should have unique names, and cover exactly the servers', () => {
    const names = [...bugs.map(({ name }) => name), ...SERVERS];
    assert.deepEqual(names, [...new Set(names)]);
    assert.deepEqual(new Set(bugs.map(({ target }) => target)), new Set(SERVERS));
  });

  it('should have only patches that apply to a copy, and can be removed from it', () => {
    for (const bug of bugs) {
      const { removePatch } = copyServers(bug, directory);
      const isChanged = ({ file }): boolean =>
        !readFileSync(join(directory, file)).equals(readFileSync(join(SOURCES, file)));
      assert.ok(bug.patch.length > 0 && bug.patch.every(isChanged), bug.name);
      removePatch();
      assert.ok(!bug.patch.some(isChanged), bug.name);
    }
  });

  it('should refuse a patch that no longer applies', () => {
    const patch = [{ ...bugs[0].patch[0], find: 'no such text' }];
    assert.throws(() => copyServers({ ...bugs[0], patch }, directory), /does not occur/);
  });
});
