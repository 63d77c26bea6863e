import { constant as just } from 'fast-check';
import { app, defineTarget, postgres } from 'splitbrain';
import { randomOperations } from 'splitbrain/workloads';
import { settings } from './settings.ts';

export default defineTarget({
  name: 'gitea',
  system: app({
    uses: { db: postgres() },
    migrate: 'gitea migrate',
    command: 'gitea',
    user: 'nobody',
    ...settings,
    async setup({ session }) {
      const form = new URLSearchParams('user_name=ann&email=ann@a.test&password=password&retype=password');
      await session('ann').post('/user/sign_up', form);
      session('ann').headers.authorization = `Basic ${btoa('ann:password')}`;
    },
  }),
  client: {
    found: async (c) => (c.state.org = await c.session('ann').post('/api/v1/orgs', { username: c.key })).id,
    label: (c) => c.session('ann').post(`/api/v1/orgs/${c.state.org?.name}/labels`, c.value),
    end: (c) => c.session('ann').delete(`/api/v1/orgs/${c.state.org?.name}`),
  },
  workloads: [randomOperations({ found: just(0), label: just({ name: 'bug', color: 'f00' }), end: just(0) })],
  invariants: {
    'each label has its organization': 'SELECT id FROM label WHERE org_id NOT IN (SELECT id FROM "user")',
    'each team has its organization': 'SELECT id FROM team WHERE org_id NOT IN (SELECT id FROM "user")',
  },
});
