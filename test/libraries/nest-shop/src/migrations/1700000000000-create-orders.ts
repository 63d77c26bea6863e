import { type MigrationInterface, type QueryRunner, Table } from 'typeorm';

export class CreateOrders1700000000000 implements MigrationInterface {
  async up(runner: QueryRunner): Promise<void> {
    const columns = [
      {
        name: 'id',
        type: 'int',
        isPrimary: true,
        isGenerated: true,
        generationStrategy: 'increment' as const,
      },
      { name: 'cents', type: 'int' },
      { name: 'status', type: 'varchar' },
    ];
    await runner.createTable(new Table({ name: 'orders', columns }));
  }

  async down(runner: QueryRunner): Promise<void> {
    await runner.dropTable('orders');
  }
}
