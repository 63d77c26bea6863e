import type { DatabaseAddress } from '../../cluster/application.ts';
import type { ServiceLog } from './change.ts';

export function openRedisLog({ name }: DatabaseAddress): Promise<ServiceLog> {
  throw new Error(`${name}: not written yet`);
}
