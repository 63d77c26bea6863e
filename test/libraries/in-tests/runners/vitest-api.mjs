import { startVitest } from 'vitest/node';

await startVitest('test', [], {
  run: true,
  globals: true,
  pool: 'threads',
  maxWorkers: 2,
  testTimeout: 600_000,
});
