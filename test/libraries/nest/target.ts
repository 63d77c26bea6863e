import axios from 'axios';
import { app, defineTarget, postgres } from 'splitbrain';
import { readWrite } from 'splitbrain/workloads';

export default defineTarget({
  name: 'nest',
  system: app({
    uses: { db: postgres({ setup: 'CREATE TABLE item (key text PRIMARY KEY, value int)' }) },
    async start({ db, step }) {
      const { serve } = await import('./server.ts');
      const base = await serve(db.url, step);
      const locate = (key) => `${base}/items/${encodeURIComponent(key)}`;
      return {
        async read({ key }) {
          const response = await fetch(locate(key), { signal: AbortSignal.timeout(2000) });
          const { value, message } = await response.json();
          if (!response.ok) throw new Error(message);
          return value;
        },
        write: async ({ key, value }) =>
          void (await axios.put(locate(key), { value }, { timeout: 2000, proxy: false })),
      };
    },
  }),
  workloads: [readWrite],
});
