/** The messages and times on which primaries and backups agree. */
import type { Command } from '../common/registers.ts';
import type { Configuration, Position, State } from './storage.ts';

export const HEARTBEAT_MS = 100;
/** For this long after a heartbeat, a backup helps no other node to become primary. */
export const LEASE_MS = 1800;

/** `sentAt` is a time on the primary's clock, which the response repeats. */
interface Bodies {
  claim: object;
  grant: { configuration: Configuration };
  /** The sender has promised `epoch`, and ignores earlier epochs. */
  fenced: object;
  heartbeat: { sentAt: number; sequence: number; configuration: Configuration };
  lease: { sentAt: number; needsState: boolean; configuration: Position };
  state: { state: State };
  update: { sequence: number; command: Command };
  stored: { sequence: number };
}

export type Message<Type extends keyof Bodies = keyof Bodies> = {
  [Name in Type]: { type: Name; epoch: number } & Bodies[Name];
}[Type];
