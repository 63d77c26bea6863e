#!/usr/bin/env node
/**
 * Better Auth from the package PACKAGE, with organizations and three ways to log in. `GET /outbox` shows what it would
 * have mailed. With the argument `migrate`, it creates its tables and ends.
 */
import { pbkdf2Sync, randomUUID } from 'node:crypto';
import { createServer } from 'node:http';
import { Pool } from 'pg';

const load = (path = '') => import(process.env.PACKAGE + path);
const { emailOTP, magicLink, organization } = await load('/plugins');

const ignore = () => undefined;
const database = new Pool({ connectionString: process.env.DATABASE_URL });
database.on('error', ignore).on('connect', (client) => client.on('error', ignore));

/** The default, scrypt, would take most of the time of a search. */
const hashQuickly = (password, salt) =>
  `${salt} ${pbkdf2Sync(password, salt, 1, 32, 'sha256').toString('hex')}`;
const outbox = {};
const DAY_SECONDS = 86_400;

const settings = {
  database,
  baseURL: 'http://localhost',
  basePath: '/',
  secret: 'only for tests, and long enough for Better Auth',
  emailAndPassword: {
    enabled: true,
    sendResetPassword: ({ token }) => Promise.resolve((outbox.resetToken = token)),
    password: {
      hash: (password) => Promise.resolve(hashQuickly(password, randomUUID())),
      verify: ({ hash, password }) => Promise.resolve(hash === hashQuickly(password, hash.split(' ')[0])),
    },
  },
  user: { deleteUser: { enabled: true } },
  plugins: [
    organization({ membershipLimit: 4 }),
    magicLink({ expiresIn: DAY_SECONDS, sendMagicLink: ({ token }) => (outbox.linkToken = token) }),
    emailOTP({
      expiresIn: DAY_SECONDS,
      sendVerificationOTP: ({ otp }) => Promise.resolve((outbox.otp = otp)),
    }),
  ],
  rateLimit: { enabled: false },
  telemetry: { enabled: false },
};

if (process.argv.includes('migrate')) {
  const { getMigrations } = await load('/db/migration');
  await (await getMigrations(settings)).runMigrations();
  await database.end();
} else {
  const { betterAuth } = await load();
  const { toNodeHandler } = await load('/node');
  const handle = toNodeHandler(betterAuth(settings));
  createServer((request, response) =>
    request.url === '/outbox' ? response.end(JSON.stringify(outbox)) : handle(request, response),
  ).listen(process.env.PORT, '127.0.0.1');
}
