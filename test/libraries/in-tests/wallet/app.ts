/** Nest and Prisma. The decorators are called as functions, so that no compiler needs settings for them. */
import { Controller, Module, Post } from '@nestjs/common';
import { PrismaPg } from '@prisma/adapter-pg';
import { PrismaClient } from './generated/client.ts';

export const schema = `test_${crypto.randomUUID().replaceAll('-', '')}`;
export const prisma = new PrismaClient({
  adapter: new PrismaPg({ connectionString: process.env.DATABASE_URL }, { schema }),
});

interface Wallet {
  readonly balance: number;
}

class Wallets {
  async deposit(): Promise<Wallet> {
    const where = { id: 1 };
    const wallet = await prisma.wallet.findUniqueOrThrow({ where });
    const balance = process.env.LOCK ? { increment: 10 } : wallet.balance + 10;
    return prisma.wallet.update({ where, data: { balance } });
  }
}

export class App {}

Post('deposits')(Wallets.prototype, 'deposit', Object.getOwnPropertyDescriptor(Wallets.prototype, 'deposit'));
Controller()(Wallets);
Module({ controllers: [Wallets] })(App);
