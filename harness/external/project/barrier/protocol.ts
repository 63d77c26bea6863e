/** What the harness and the barrier's process (barrier-main.ts) agree on. */
import type { LocalUser } from '../../../platform/process/user.ts';
import type { Foreign } from '../foreign.ts';
import type { Routes } from '../routes.ts';

/** In the barrier's directory. Each line is a `Report`. */
export const REPORTS_FILE = 'barrier.jsonl';
/** The exit code if the command could not be started behind the barrier. */
export const NOT_STARTED = 125;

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

export type Report =
  | { readonly foreign: Foreign }
  /** The connection that the system lists with the peer `relayPort` leads to a server at `port`. */
  | { readonly relayPort: number; readonly port: number };
