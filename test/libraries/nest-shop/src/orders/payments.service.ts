import { BadGatewayException, Injectable } from '@nestjs/common';
import type { Order } from './order.entity.js';

const ATTEMPTS = 3;

@Injectable()
export class PaymentsService {
  /** The bug: without the key, the retry after a lost response is a second charge. */
  async charge({ id, cents }: Order) {
    const headers = new Headers({ 'content-type': 'application/json' });
    if (process.env.IDEMPOTENT === 'true') headers.set('idempotency-key', `order-${id}`);
    const request = { method: 'POST', headers, body: JSON.stringify({ order: id, cents }) };
    for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
      const response = await fetch(`${process.env.PAYMENTS_URL}/charges`, request).catch(() => undefined);
      if (response?.ok) return response.json();
    }
    throw new BadGatewayException('the payment failed');
  }
}
