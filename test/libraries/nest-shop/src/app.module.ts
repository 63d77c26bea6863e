import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import dataSource from './data-source.js';
import { OrdersModule } from './orders/orders.module.js';

@Module({ imports: [TypeOrmModule.forRoot(dataSource.options), OrdersModule] })
export class AppModule {}
