/** invitations.ts, whose requests return the ids of their new rows. A violation's second row has the offending ids. */
import { defineTarget } from 'splitbrain';
import target from './invitations.ts';

const audit = (query) =>
  async function check({ db }) {
    const [{ ids, ...row } = {}] = await db.query(query);
    return ids === undefined || [row, { culprits: ids }];
  };

export default defineTarget({
  name: 'invitations-audited',
  system: target.system,
  workloads: target.workloads,
  client: {
    ...requests,
    async invite(c) {
      await requests.invite(c);
      return c.state[c.value];
    },
  },
  invariants: {
    'one open invitation': audit(`SELECT email, array_agg(id) AS ids FROM invitation WHERE status = 'pending'
      GROUP BY "organizationId", email HAVING count(*) > 1`),
  },
});
