import { Column, Entity, PrimaryGeneratedColumn } from 'typeorm';

@Entity('orders')
export class Order {
  @PrimaryGeneratedColumn() id: number;
  @Column() cents: number;
  @Column() status: 'new' | 'paid' | 'shipped';
}
