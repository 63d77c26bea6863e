/** Each Node process of a migration for tests loads this. It must not migrate the database of the user's `.env`. */
import { writeSync } from 'node:fs';
import { Socket } from 'node:net';
import { wrapMethod } from '../origins/wrap-method.ts';
import { isAmong, readDestination } from './destination.ts';
import { suggestRemedy, watchForDatabase } from './foreign.ts';

declare const SETTINGS: { readonly ports: readonly number[]; readonly variables: readonly string[] };

wrapMethod(Socket.prototype, 'connect', (socket, args, connect) => {
  const to = readDestination(args);
  if (!isAmong(to, SETTINGS.ports))
    watchForDatabase(socket, to, (foreign) => {
      const remedy = suggestRemedy(foreign, SETTINGS.variables, '<command>');
      writeSync(2, `Error: splitbrain has not started ${foreign.kind} at ${foreign.address}.\n${remedy}.\n`);
      process.exit(1);
    });
  return connect();
});
