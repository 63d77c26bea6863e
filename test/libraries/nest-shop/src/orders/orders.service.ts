import { Injectable } from '@nestjs/common';
import { InjectRepository } from '@nestjs/typeorm';
import { Repository } from 'typeorm';
import { Order } from './order.entity.js';
import { PaymentsService } from './payments.service.js';

@Injectable()
export class OrdersService {
  constructor(
    @InjectRepository(Order) private readonly orders: Repository<Order>,
    private readonly payments: PaymentsService,
  ) {}

  async create(cents: number) {
    const order = await this.orders.save({ cents, status: 'new' });
    await this.payments.charge(order);
    await this.orders.update(order.id, { status: 'paid' });
    return { id: order.id };
  }

  async shipPaid() {
    for (const { id } of await this.orders.findBy({ status: 'paid' }))
      await this.orders.update(id, { status: 'shipped' });
  }
}
