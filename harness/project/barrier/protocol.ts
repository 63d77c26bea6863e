/** What the harness and the barrier's process (barrier-main.ts) agree on. */
import { join } from 'node:path';
import type { LocalUser } from '../../platform/process/user.ts';
import type { Foreign } from '../foreign.ts';
import type { Routes } from '../routes.ts';

export interface BarrierSettings {
  /** Closed to other users. */
  readonly directory: string;
  readonly routes: Routes;
  /** The IP addresses that have the ports of `routes`. Default: 127.0.0.1. */
  readonly ownHosts?: readonly string[];
  /** Whether a connection that cannot be redirected ends the command. Otherwise it is only reported. */
  readonly endsAtForeign?: boolean;
}

export interface EnclosedCommand {
  readonly command: string;
  readonly args: readonly string[];
  readonly user?: LocalUser | undefined;
  /** The barrier's own process must not load what the command's processes load. */
  readonly nodeOptions: string | undefined;
}

export interface Reports {
  /** A connection that was ended. */
  readonly foreign: Foreign;
  /** The system lists a connection with its relay as the peer. Of two reports on one port, the later counts. */
  readonly relays: readonly [relayPort: number, serverPort: number];
}

export type Report = <Name extends keyof Reports>(name: Name, entry: Reports[Name]) => void;

/** Each line of the file is one report. */
export const locateReports = (directory: string, name: keyof Reports): string =>
  join(directory, `barrier-${name}`);
