import { DataSource } from 'typeorm';
import { CreateOrders1700000000000 } from './migrations/1700000000000-create-orders.js';
import { Order } from './orders/order.entity.js';

const url = process.env.DATABASE_URL;

export default new DataSource({
  type: url.startsWith('mysql:') ? 'mariadb' : 'postgres',
  url,
  entities: [Order],
  migrations: [CreateOrders1700000000000],
});
