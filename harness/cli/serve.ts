/**
 * `splitbrain serve`: a web server for a store. It holds nothing that must be saved, so it leaves signals alone, and
 * Ctrl-C ends it even while it reads a long history.
 */
import { once } from 'node:events';
import { isIPv6, type AddressInfo } from 'node:net';
import { Command } from 'commander';
import { UsageError } from '../base/errors.ts';
import { wholeNumber } from '../plan/values.ts';
import { canIdentifyClients } from '../tasks/serve/client-user.ts';
import { isLoopback } from '../tasks/serve/guard.ts';
import { startServer } from '../tasks/serve/server.ts';

const EXAMPLES = `
Examples:
  splitbrain serve                               browse ./store, and watch the tests that write to it
  splitbrain serve artefact --port 0             serve ./artefact on any free port
  splitbrain serve --baseline store-of-main      mark the failures that ./store-of-main lacks as new

The server has no login. To reach it from another machine, use a tunnel (ssh -L) instead of exposing it with --host.`;

const PORT_MAX = 65_535;

interface ServeOptions {
  readonly port: string;
  readonly host: string;
  readonly baseline?: string;
}

export function serveCommand(): Command {
  return new Command('serve')
    .argument('[store]', 'results directory to serve', 'store')
    .option('-p, --port <number>', 'port to listen on; 0 picks a free port', '8080')
    .option('-b, --host <address>', 'the address to listen on', '127.0.0.1')
    .option(
      '--baseline <store>',
      'results directory to compare with; a failure is marked as new if that directory does not have it ' +
        '(default: runs of earlier commits)',
    )
    .addHelpText('after', EXAMPLES)
    .action(serve);
}

async function serve(store: string, { host, baseline, ...options }: ServeOptions): Promise<void> {
  const port = wholeNumber('--port', options.port, 0);
  if (port > PORT_MAX) throw new UsageError(`--port: expected at most ${PORT_MAX}, got "${options.port}"`);
  // Node would take an empty address for all addresses.
  if (host === '') throw new UsageError('--host: expected an address such as 127.0.0.1, got ""');
  const server = await startServer(store, host, port, baseline);
  const bound = server.address() as AddressInfo;
  if (!isLoopback(bound.address)) {
    process.stderr.write(`warning: there is no login; anyone who reaches ${host} can read and delete runs\n`);
  } else if (!canIdentifyClients()) {
    process.stderr.write('warning: there is no login; every user of this machine can read and delete runs\n');
  }
  process.stdout.write(
    `Serving ${store} at http://${isIPv6(host) ? `[${host}]` : host}:${bound.port}/ until Ctrl-C\n`,
  );
  await once(server, 'close');
}
