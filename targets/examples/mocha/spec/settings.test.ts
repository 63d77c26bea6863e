// Two mocha tests, one for each fault type.
import { verify } from 'splitbrain/mocha';

verify(new URL('./settings.target.ts', import.meta.url), {
  runtime: 'sim',
  nemesis: ['pause', 'kill'],
  timeLimit: '2s',
  runs: 3,
  seed: 1,
});
