/**
 * `npm run tool -- fuzz` tests the algorithms for linearizability, and `npm run tool -- fuzz readers` the readers of
 * files.
 */
if (process.argv[2] === 'readers') await import('./readers/run.ts');
else await import('./algorithms.ts');
