/** Starts Jest as Nx's executor does. The limit makes it use a worker. */
const options = { maxWorkers: 2, workerIdleMemoryLimit: '1GB', transform: '{}' };

require('jest')
  .runCLI(options, [__dirname])
  .then(({ results }) => process.exit(results.success ? 0 : 1));
