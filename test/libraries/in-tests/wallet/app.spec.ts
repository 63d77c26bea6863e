import { NestFactory } from '@nestjs/core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { App, prisma, schema } from './app.ts';

const app = await NestFactory.create(App, { logger: false });

beforeAll(async () => {
  await prisma.$executeRawUnsafe(
    `CREATE SCHEMA ${schema} CREATE TABLE "Wallet" (id int PRIMARY KEY, balance int)`,
  );
  await prisma.wallet.create({ data: { id: 1, balance: 0 } });
  await app.listen(0, '127.0.0.1');
});
afterAll(() => Promise.all([app.close(), prisma.$disconnect()]));

test('deposits', async () => {
  const response = await fetch(`${await app.getUrl()}/deposits`, { method: 'POST' });
  expect(await response.json()).toEqual({ id: 1, balance: 10 });
});
