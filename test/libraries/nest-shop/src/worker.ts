import { setTimeout } from 'node:timers/promises';
import { Logger } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { AppModule } from './app.module.js';
import { OrdersService } from './orders/orders.service.js';

const app = await NestFactory.createApplicationContext(AppModule);
const orders = app.get(OrdersService);
for (;;) {
  await orders.shipPaid().catch((error) => Logger.warn(error.message, 'Worker'));
  await setTimeout(200);
}
