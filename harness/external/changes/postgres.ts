import type { DatabaseAddress } from '../../cluster/application.ts';
import type { PostgresLog } from './change.ts';

export function openPostgresLog({ name }: DatabaseAddress): Promise<PostgresLog> {
  throw new Error(`${name}: not written yet`);
}
