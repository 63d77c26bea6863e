/** Each Node process of a migration for tests loads this. It must not migrate the database of the user's `.env`. */
import { writeSync } from 'node:fs';
import { isAmong } from './destination.ts';
import { describeForeign, suggestRemedy } from './foreign.ts';
import { redirectDatabases } from './redirect.ts';
import type { Routes } from './routes.ts';

declare const SETTINGS: Routes;

redirectDatabases(
  SETTINGS,
  (to) => isAmong(to, SETTINGS.ownPorts),
  (foreign) => {
    writeSync(
      2,
      `Error: The migration connects to ${describeForeign(foreign)}.\n${suggestRemedy(foreign)}.\n`,
    );
    process.exit(1);
  },
);
