/**
 * Rings like ketama's place keys exactly as two public libraries do, with weights and with a default port.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ketamaRing } from '../../targets/lib/rings/ketama.ts';
import { describeCorpus } from './corpus.ts';

const KEYS = 40_000;

/** Each line of the file is a key and its owner. */
function assertOwners(ring, directory, file) {
  const lines = ['ketama', 'more/ketama'].flatMap((folder) =>
    readFileSync(join(directory, folder, file), 'utf8')
      .trim()
      .split('\n'),
  );
  assert.equal(lines.length, KEYS);
  const different = lines.filter((line) => {
    const [key, owner] = line.split(' ');
    return ring.ownerOf(key) !== owner;
  });
  assert.deepEqual(different, []);
}

describeCorpus('the ketama vectors', {
  'should have the same owners as libketama, with weights': (directory) => {
    const servers = [1, 2, 3, 4, 5].map((weight) => ({ name: `0.0.0.${weight}`, weight }));
    assertOwners(ketamaRing(servers), directory, 'ketama.txt');
  },

  'should have the same owners as libmemcached, which leaves out the default port': (directory) => {
    const servers = ['0.0.0.1:11211', '0.0.0.2:11211', '0.0.0.3', '0.0.0.4:11213', '0.0.0.5:11212'];
    assertOwners(ketamaRing(servers, { defaultPort: 11211 }), directory, 'pylibmc.txt');
  },
});
