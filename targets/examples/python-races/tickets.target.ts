// Two instances of app.py on one PostgreSQL.
import { app, defineTarget, postgres } from 'splitbrain';

export default defineTarget({
  name: 'tickets',
  system: app({
    uses: { db: postgres({ setup: 'schema.sql' }) },
    command: '.venv/bin/gunicorn',
    args: ({ host, port }) => ['--bind', `${host}:${port}`, 'app:app'],
    env: ({ db }) => ({ DATABASE_URL: db.standardUrl }),
  }),
  async requests({ user }) {
    const { id } = await user('organizer').post<{ id: number }>('/events', { seats: 1 });
    return {
      annBooks: () => user('ann').post(`/events/${id}/bookings`, { guest: 'ann' }),
      bobBooks: () => user('bob').post(`/events/${id}/bookings`, { guest: 'bob' }),
    };
  },
});
