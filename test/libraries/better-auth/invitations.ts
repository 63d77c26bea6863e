/** Better Auth with three guests. Two requests at once can leave two open invitations for one of them. */
import { constant as just, constantFrom } from 'fast-check';
import { app, defineTarget, postgres } from 'splitbrain';
import { randomOperations } from 'splitbrain/workloads';

const GUESTS = ['ann', 'bob', 'cy'];
const guest = constantFrom(...GUESTS);
const emailOf = (name) => `${name}@example.com`;
const found = (boss, slug) => boss.post('/organization/create', { name: slug, slug });

export default defineTarget({
  name: 'invitations',
  system: app({
    uses: { db: postgres() },
    migrate: './server.js migrate',
    command: './server.js',
    env: ({ db, port }) => ({ DATABASE_URL: db.url, PORT: port }),
    http: { headers: { origin: 'http://localhost' } },
    async setup({ session, state }) {
      for (const name of ['boss', ...GUESTS])
        await session(name).post('/sign-up/email', { name, email: emailOf(name), password: 'password' });
      state.organizationId = (await found(session('boss'), 'acme')).id;
    },
  }),
  client: {
    found: async (c) => void (await found(c.session('boss'), c.key)),
    async invite({ session, state, value }) {
      const invitation = { email: emailOf(value), role: 'member', organizationId: state.organizationId };
      state[value] = (await session('boss').post('/organization/invite-member', invitation)).id;
      return state[value];
    },
    async accept({ session, state, value }) {
      await session(value).post('/organization/accept-invitation', { invitationId: state[value] });
    },
    async leave({ session, state: { organizationId }, value }) {
      await session(value).post('/organization/leave', { organizationId });
    },
  },
  workloads: [randomOperations({ found: just(null), invite: guest, accept: guest, leave: guest })],
  invariants: {
    'a member once': 'SELECT "userId" FROM member GROUP BY "organizationId", "userId" HAVING count(*) > 1',
    'one open invitation': `SELECT email FROM invitation WHERE status = 'pending'
      GROUP BY "organizationId", email HAVING count(*) > 1`,
    'an organization has an owner': {
      eventually: `SELECT slug FROM organization o
        WHERE NOT EXISTS (SELECT FROM member WHERE "organizationId" = o.id AND role = 'owner')`,
    },
  },
});
