/** The server of `splitbrain serve`, in the test's process. */
import { startServer } from '../../../harness/tasks/serve/server.ts';

export async function serve(store: string): Promise<AsyncDisposable & { readonly origin: string }> {
  const server = await startServer(store, '127.0.0.1', 0);
  return {
    origin: `http://127.0.0.1:${server.address().port}`,
    [Symbol.asyncDispose]() {
      server.closeAllConnections();
      return server[Symbol.asyncDispose]();
    },
  };
}
