/** Each Node process of a migration for tests loads this. It must not migrate the database of the user's `.env`. */
import { writeSync } from 'node:fs';
import { isAmong } from './destination.ts';
import { describeForeign, suggestRemedy } from './foreign.ts';
import { redirectDatabases } from './redirect.ts';
import type { Routes } from './routes.ts';

declare const SETTINGS: { readonly ports: readonly number[]; readonly routes: Routes };

redirectDatabases(
  SETTINGS.routes,
  (to) => isAmong(to, SETTINGS.ports),
  (foreign) => {
    writeSync(
      2,
      `Error: The migration connects to ${describeForeign(foreign)}.\n${suggestRemedy(foreign)}.\n`,
    );
    process.exit(1);
  },
);
