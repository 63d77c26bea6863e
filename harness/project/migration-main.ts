/** Each Node process of a migration for tests loads this. It must not migrate the database of the user's `.env`. */
import { writeSync } from 'node:fs';
import { isAmong } from './destination.ts';
import { explainForMigration } from './foreign.ts';
import { redirectDatabases } from './redirect.ts';
import type { Routes } from './routes.ts';

declare const SETTINGS: Routes;

redirectDatabases(
  SETTINGS,
  (to) => isAmong(to, SETTINGS.ownPorts),
  (foreign) => {
    writeSync(2, `${explainForMigration(foreign)}\n`);
    process.exit(1);
  },
);
