/** The merge gate with an outside system, whose runs are real. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { verifyTarget } from '../../../harness/api/suite.ts';
import { Project } from '../../support/e2e/gate-project.ts';

const SERVER = `import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
const values = new Map();
createServer(async (request, response) => {
  const { key, value } = await json(request);
  if (value !== undefined) values.set(key, value);
  response.end(JSON.stringify({ value: values.get(key) ?? null }));
}).listen(Number(process.argv[2].split(':')[1]), '127.0.0.1');
`;

const TARGET = `import { defineTarget, service } from 'splitbrain';
import { readWrite } from 'splitbrain/workloads';
export default defineTarget({
  name: 'theirs',
  nodes: 1,
  system: service({
    command: process.execPath,
    ports: ['client'],
    args: ({ listen }) => [import.meta.dirname + '/server.mjs', listen.client],
    ready: ({ post }) => post('client', '/', { key: 'ready' }),
  }),
  client: {
    read: async ({ post, key }) => (await post('client', '/', { key })).value,
    write: async ({ post, key, value }) => void (await post('client', '/', { key, value })),
  },
  workloads: [readWrite],
  claims: [{ property: 'linearizable', checker: 'linearizable', under: 'any' }],
  variants: { inventing: { mistake: 'It invents values.', caughtBy: 'linearizable', client: { read: () => -7 } } },
});
`;

const OPTIONS = { nemesis: 'none', timeLimit: '2s', rate: 100, seed: 1 };

describe('a suite with an outside system', () => {
  let project: Project;
  before(() => {
    project = new Project({
      oldFailures: 'report',
      tests: [{ target: './theirs.ts', variant: 'inventing', ...OPTIONS }],
    });
    project.write('server.mjs', SERVER);
    project.write('theirs.ts', TARGET);
    project.git('add', '--all');
    project.commit();
  });
  after(() => project.remove());

  it('should pass in a test runner', async () => {
    const out = join(project.path, 'plain');
    const { entries } = await verifyTarget(join(project.path, 'theirs.ts'), { ...OPTIONS, out });
    assert.ok(entries[0].succeeded.read > 0);
  });

  it('should block an old failure if the base has no build of its own, and keep it as a regression', async () => {
    project.commit();
    const red = { code: 1, junit: ['failure'] } as const;
    const says = /Old: 1 of 1 run .* set baseSetup.* npx splitbrain test/;
    await project.assertGate('suite --base HEAD~1', { ...red, says });
    assert.equal((await project.run('keep store/latest --name invented')).code, 0);
    await project.assertGate('suite --grep regression --jobs 1', {
      ...red,
      says: /replay regressions\/invented.json --runtime process/,
    });
    project.write('theirs.ts', TARGET.replace('{ read: () => -7 }', '{}'));
    await project.assertGate('suite --grep regression --jobs 2', {
      code: 0,
      junit: ['passed'],
      says: /5 runs/,
    });
  });
});
