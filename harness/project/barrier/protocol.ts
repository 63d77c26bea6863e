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
  /** Whether Docker and Podman are refused. They would run a client of the user's database outside the barrier. */
  readonly closesDocker?: boolean;
  /** Whether the usual ports of databases such as MongoDB are refused. */
  readonly closesOtherDatabases?: boolean;
  /** Whether signals are passed on to the command. Otherwise they must be sent to the whole process group. */
  readonly forwardsSignals?: boolean;
  /** Whether the calls that change files are held too, for a `FileWatch` on `directory`. That slows each write. */
  readonly guardsFiles?: boolean;
}

export interface EnclosedCommand {
  readonly command: string;
  readonly args: readonly string[];
  readonly user?: LocalUser | undefined;
  /** The descriptors that the command inherits. */
  readonly descriptors: readonly number[];
  /** The variables that would also configure the barrier's own process. Null for one that the command lacks. */
  readonly variables: Readonly<Record<string, string | null>>;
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
