import { app, defineTarget, postgres } from 'splitbrain';
import { append } from 'splitbrain/workloads';

const setup = `CREATE TABLE list (key text PRIMARY KEY, items int[]);
  CREATE FUNCTION append(key text, value int) RETURNS void LANGUAGE sql AS
    'INSERT INTO list VALUES ($1, ARRAY[$2]) ON CONFLICT (key) DO UPDATE SET items = list.items || $2'`;
const READ = 'query ($key: String!) { listByKey(key: $key) { items } }';
const APPEND =
  'mutation ($key: String, $value: Int) { append(input: { key: $key, value: $value }) { __typename } }';

async function ask(query, { post, key, value }) {
  const { data, errors } = await post('http', '/graphql', { query, variables: { key, value } });
  if (errors !== undefined) throw new Error(errors[0].message);
  return data;
}

export default defineTarget({
  name: 'postgraphile',
  system: app({
    uses: { db: postgres({ setup }) },
    command: 'node',
    args: ({ db, host, port }) => [
      '../node_modules/postgraphile/cli.js',
      `--connection=${db.url}`,
      `--host=${host}`,
      `--port=${port}`,
      '--retry-on-init-fail',
    ],
  }),
  client: {
    read: async (call) => (await ask(READ, call)).listByKey?.items ?? null,
    append: async (call) => void (await ask(APPEND, call)),
  },
  workloads: [append],
});
