/**
 * Flags for the processes that run test files. Like those of a search's pool, they keep what V8 has learnt from one
 * simulation to the next. They slow down the start of Node.js, so hooks.ts does not pass them on to child processes.
 * Later versions of Node.js may lack a flag, and would then refuse to start.
 */
export const V8_FLAGS = process.versions.node.startsWith('26.')
  ? [
      '--min-semi-space-size=32',
      '--initial-old-space-size=256',
      '--retain-maps-for-n-gc=50',
      '--no-flush-bytecode',
      '--no-enable-enumerated-keyed-access-bytecode',
      // The other workers keep all cores busy, so V8's background threads only add work.
      '--single-threaded-gc',
      '--invocation-count-for-turbofan=30000',
    ]
  : [];
