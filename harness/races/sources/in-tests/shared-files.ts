/**
 * The files through which the harness and the tests' processes share facts that must be read synchronously, as while a
 * socket opens. Each run's directory has an append-only file of JSON lines for each kind of event, and a flag for
 * races.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import type { Foreign } from '../../../project/foreign.ts';

// Saved at load time, because the tests may mock `fs` later.
const { appendFileSync, existsSync, readFileSync } = fs;

/** This file exists during races. */
export const RACING_FILE = 'racing';

/** The kinds of event, with the value that each event stores. An endpoint is a port, or the path of a socket. */
interface Events {
  /** A process has loaded the preload script. */
  readonly loaded: true;
  /** The test runner with this process or thread id has queued for its turn (preload/runners/turns.ts). */
  readonly runner: number;
  /** A process or thread that runs the test file `main` without a known test runner has queued for its turn. */
  readonly file: { readonly id: number; readonly ancestors: readonly number[]; readonly main: string };
  /** A process of this Turborepo or Nx task has loaded the preload script (monorepo.ts). */
  readonly task: string;
  /** A server in one of the tests' processes has begun to listen at this endpoint. */
  readonly listens: string;
  /** The server at this endpoint has been closed. */
  readonly closes: string;
  /** JavaScript code has opened a connection to this endpoint. */
  readonly dials: string;
  /** A connection to a database could not be redirected to splitbrain's server. */
  readonly foreign: Foreign;
}

export function addEvent<Name extends keyof Events>(
  directory: string,
  name: Name,
  event: Events[Name],
): void {
  appendFileSync(join(directory, name), `${JSON.stringify(event)}\n`);
}

/** Returns the events of one kind from all processes, the oldest first. */
export function listEvents<Name extends keyof Events>(directory: string, name: Name): Events[Name][] {
  const file = join(directory, name);
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [];
  // The text after the last newline is empty, or is a line that is still being written.
  return lines.slice(0, -1).map((line) => JSON.parse(line) as Events[Name]);
}

export const isRacing = (directory: string): boolean => existsSync(join(directory, RACING_FILE));
