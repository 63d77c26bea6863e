/**
 * Every Node process of an instance loads this before its own code. It only waits for the harness (tracer.ts), on a
 * connection that does not keep the process alive.
 */
import { connect } from 'node:net';
import { isMainThread } from 'node:worker_threads';
import { traceWrites } from './writes.ts';

declare const SETTINGS: { readonly port: number; readonly secret: string; readonly node: string };

if (isMainThread) {
  const harness = connect(SETTINGS.port, '127.0.0.1').unref();
  let end: ReturnType<typeof traceWrites> | undefined;
  harness.on('error', () => undefined);
  harness.write(`${SETTINGS.secret}\n`);
  harness.on('data', (chunk) => {
    for (const command of String(chunk).trim().split('\n')) {
      const writes = end?.() ?? [];
      end = command === 'begin' ? traceWrites() : undefined;
      harness.write(`${JSON.stringify(writes.map((write) => ({ ...write, from: SETTINGS.node })))}\n`);
    }
  });
}
