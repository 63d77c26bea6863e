#!/usr/bin/env node
/** Better Auth with organizations, on PostgreSQL. With the argument `migrate`, it creates its tables and ends. */
import { createServer } from 'node:http';
import { betterAuth } from 'better-auth';
import { getMigrations } from 'better-auth/db/migration';
import { toNodeHandler } from 'better-auth/node';
import { organization } from 'better-auth/plugins';
import { Pool } from 'pg';

const ignore = () => undefined;
const database = new Pool({ connectionString: process.env.DATABASE_URL });
// Without these listeners, a broken connection ends the process.
database.on('error', ignore).on('connect', (client) => client.on('error', ignore));

const settings = {
  database,
  baseURL: 'http://localhost',
  basePath: '/',
  secret: 'only for tests, and long enough for Better Auth',
  emailAndPassword: { enabled: true },
  plugins: [organization()],
  telemetry: { enabled: false },
};

if (process.argv.includes('migrate')) {
  const { runMigrations } = await getMigrations(settings);
  await runMigrations();
  await database.end();
} else createServer(toNodeHandler(betterAuth(settings))).listen(process.env.PORT, '127.0.0.1');
