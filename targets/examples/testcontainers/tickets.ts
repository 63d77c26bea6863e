// The server, its database, and the request to test.
import { PostgreSqlContainer } from '@testcontainers/postgresql';
import { app, defineTarget, testcontainer } from 'splitbrain';

function createDatabase() {
  return new PostgreSqlContainer('postgres:15')
    .withDatabase('tickets')
    .withUsername('tickets')
    .withPassword('secret')
    .withCopyFilesToContainer([
      { source: `${import.meta.dirname}/schema.sql`, target: '/docker-entrypoint-initdb.d/schema.sql' },
    ]);
}

export default defineTarget({
  name: 'tickets',
  system: app({
    uses: { db: testcontainer(createDatabase, { protocol: 'postgres' }) },
    command: 'node',
    args: ['server.js'],
    env: ({ db, port }) => ({ DATABASE_URL: db.url, PORT: port }),
  }),
  requests: ({ user }) => ({ buy: () => user('ann').post('/tickets') }),
});
