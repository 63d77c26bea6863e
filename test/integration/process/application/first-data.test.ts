/** A node runs `initdb` itself if the cache fails, so only the identifier of its cluster shows that the cache works. */
import assert from 'node:assert/strict';
import { postgres } from '../../../../harness/databases/postgres/service.ts';
import { withPostgres } from '../../../../harness/databases/postgres/client.ts';
import { serviceAsProcesses } from '../../../../harness/external/processes/runtime.ts';
import { Chatters } from '../../../fixtures/external/chatter.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { DEADLINE_MS } from '../../../support/until.ts';

/** The setup fails if an earlier start has left its table. */
async function startAndIdentify(options = {}) {
  const system = postgres({ setup: 'CREATE TABLE sale (id int)', ...options });
  await using nodes = new Chatters(serviceAsProcesses(system, '.'), ['n1']);
  await nodes.cluster.start();
  const { reach } = nodes.cluster.system.access('n1', DEADLINE_MS);
  const { rows } = await withPostgres(reach.db, DEADLINE_MS, (client) =>
    client.query('SELECT system_identifier FROM pg_control_system()'),
  );
  return rows[0].system_identifier;
}

describe('a local PostgreSQL', () => {
  it('should start from a copy of the first data of its locale', async function () {
    requirePrograms(this, 'pg_createcluster');
    const first = await startAndIdentify();
    assert.equal(await startAndIdentify(), first);
    assert.notEqual(await startAndIdentify({ locale: 'C' }), first);
  });
});
