/** A script takes the place of `initdb`, and counts its calls. The tests of applications start real servers. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createFirstData } from '../../../../../harness/databases/postgres/initdb-cache.ts';
import { temporaryDirectory } from '../../../../support/e2e/cli.ts';

describe('the first data of a local PostgreSQL', () => {
  let scratch;
  const at = (path) => join(scratch.path, path);
  const install = (name, script) => writeFileSync(at(name), `#!/bin/sh\n${script}`, { mode: 0o755 });
  const COUNTING = 'printf x >> "$0.calls"; mkdir "$PGDATA"; cp "$0.calls" "$PGDATA/calls"';
  beforeEach(() => {
    scratch = temporaryDirectory();
    install('postgres', '');
    install('initdb', COUNTING);
  });
  afterEach(() => scratch.remove());

  /** The number of the call of `initdb` from which the data comes. */
  function create(name, { locale = 'C', TZ = 'UTC' } = {}) {
    createFirstData(at('postgres'), locale, { PATH: process.env.PATH, PGDATA: at(name), TZ }, undefined);
    return existsSync(at(`${name}/ready`)) ? readFileSync(at(`${name}/calls`)).length : undefined;
  }

  it('should be made once for each locale, time zone and server', () => {
    assert.deepEqual([create('a'), create('b')], [1, 1]);
    assert.equal(create('c', { locale: 'sv_SE' }), 2);
    assert.equal(create('d', { TZ: 'Asia/Tokyo' }), 3);
    install('postgres', '# newer');
    assert.equal(create('e'), 4);
  });

  it('should leave existing data alone, and keep its changes from later runs', () => {
    create('a');
    writeFileSync(at('a/calls'), 'changed');
    assert.deepEqual([create('a'), create('b')], ['changed'.length, 1]);
  });

  it('should keep nothing of a failed `initdb`', () => {
    install('initdb', `${COUNTING}; false`);
    assert.equal(create('a'), undefined);
    install('initdb', COUNTING);
    assert.equal(create('a'), 2);
  });
});
