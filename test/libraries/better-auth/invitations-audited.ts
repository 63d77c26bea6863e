/** invitations.ts, whose violation has a second row with the ids of the offending invitations. */
import target from './invitations.ts';

const OPEN_TWICE = `SELECT email, array_agg(id) AS ids FROM invitation WHERE status = 'pending'
  GROUP BY "organizationId", email HAVING count(*) > 1`;

export default {
  ...target,
  invariants: {
    async 'one open invitation'({ db }) {
      const [row] = await db.query(OPEN_TWICE);
      return row === undefined || [{ email: row.email }, { culprits: row.ids }];
    },
  },
};
