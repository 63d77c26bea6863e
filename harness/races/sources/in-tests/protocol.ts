/**
 * How the harness talks with the script that the tests preload (preload/). A process with tests or a server has a
 * connection. What must hold at once in every process, even while it starts, lies in a shared directory.
 */
import fs from 'node:fs';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { tryParseJson } from '../../../base/attempt.ts';
import type { HttpResponse } from '../../../cluster/access.ts';
import type { TracerSettings } from '../../../external/origins/client.ts';
import type { Destination } from '../../../project/destination.ts';
import type { Foreign } from '../../../project/foreign.ts';
import type { Routes } from '../../../project/routes.ts';
import type { SentRequest } from '../record/exchange.ts';

// Tests may replace these later.
const { appendFileSync, existsSync, readFileSync } = fs;

/** This file exists while copies are sent. */
export const RACING_FILE = 'racing';

export interface Settings {
  readonly directory: string;
  readonly port: number;
  /** Keeps other programs of this machine out. */
  readonly secret: string;
  /** Where the harness and its services listen, on loopback. */
  readonly ownPorts: readonly number[];
  readonly routes: Routes;
  /** The test services that copies may reach. */
  readonly allowed: readonly Destination[];
  /** A timer that a request sets for longer is not a part of its work. */
  readonly lateMsMax: number;
  /** The test files to run. Default: every file. */
  readonly files?: readonly string[] | undefined;
  /** Shorter timeouts of tests and hooks are raised to this. */
  readonly timeoutMsMin: number;
  readonly tracer?: TracerSettings | undefined;
}

/** An endpoint is a port, or the path of a socket. */
interface Events {
  readonly loaded: true;
  /** The process of a test runner, in the order in which they may run. */
  readonly runner: number;
  /** A process or thread without a hook, in the order in which they may run. */
  readonly file: { readonly id: number; readonly ancestors: readonly number[]; readonly main: string };
  /** A task of Turborepo or Nx in which a process has loaded the script. */
  readonly task: string;
  readonly listens: string;
  readonly closes: string;
  readonly dials: string;
  readonly foreign: Foreign;
}

export function addEvent<Name extends keyof Events>(
  directory: string,
  name: Name,
  event: Events[Name],
): void {
  appendFileSync(join(directory, name), `${JSON.stringify(event)}\n`);
}

export function listEvents<Name extends keyof Events>(directory: string, name: Name): Events[Name][] {
  const file = join(directory, name);
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [];
  return lines.slice(0, -1).map((line) => JSON.parse(line) as Events[Name]);
}

export const isRacing = (directory: string): boolean => existsSync(join(directory, RACING_FILE));

export type Head = Omit<SentRequest, 'body'>;
export type RequestLine = Pick<Head, 'method' | 'path'>;

export interface Served {
  /** In Base64. */
  readonly body: string;
  /** Absent for a stream, and if a body is too large. */
  readonly response?: HttpResponse | undefined;
  readonly lateMs: number;
}

export interface HarnessCalls {
  /** The first call. */
  greet(secret: string, pid: number): void;
  /**
   * Resolves when the client may have its response. A request that was not served by then goes on unrecorded.
   *
   * @param file present if no hook tells the test files
   */
  request(id: number, head: Head, file?: string | null): Promise<void>;
  enterFile(file: string): Promise<void>;
  /** Resolves when the requests of the test have been raced. */
  endTest(title: string, hasFailed: boolean): Promise<void>;
  /** The project's code has built a `Request`, which it may pass to a handler. */
  buildRequest(request: RequestLine, atMs: number): void;
  /** `fetch` has sent a request, perhaps one that was built. */
  sendRequest(request: RequestLine): void;
  /** Called once for each copy and each file to which it has written. */
  noteWrite(route: string, file: string): void;
}

export interface ProcessCalls {
  serve(id: number): Promise<Served>;
  /** Sends the request again, or `other` in its place. `obstacle`: what the guard has refused, with a remedy. */
  copy(
    id: number,
    route: string,
    other?: Head & Pick<Served, 'body'>,
  ): Promise<{ readonly response: HttpResponse; readonly obstacle?: string | undefined }>;
  beginRace(): Promise<void>;
  /** No earlier request will be copied any more. */
  endSegment(): Promise<void>;
  findVariables(port: number): string[];
}

type Calls<Methods> = Record<keyof Methods, (...args: never[]) => unknown>;
export type Caller<Methods extends Calls<Methods>> = <Name extends keyof Methods>(
  name: Name,
  ...args: Parameters<Methods[Name]>
) => Promise<Awaited<ReturnType<Methods[Name]>>>;

type Message =
  | { readonly id: number; readonly name: string; readonly args: unknown[] }
  | { readonly id: number; readonly result?: unknown; readonly error?: string };

/** Each side calls the other, with one line of JSON for each message. Only an open call keeps the process alive. */
export function openChannel<Theirs extends Calls<Theirs>>(socket: Socket, ours: object): Caller<Theirs> {
  const open = new Map<number, { resolve(result: unknown): void; reject(error: Error): void }>();
  const send = (message: Message): void => {
    if (socket.writable) socket.write(`${JSON.stringify(message)}\n`);
  };
  const rejectAll = (): void => {
    for (const call of open.values()) call.reject(new Error('its process has exited'));
    open.clear();
  };
  async function receive(message: Message): Promise<void> {
    const { id } = message;
    if ('name' in message) {
      try {
        const method = Reflect.get(ours, message.name) as (...args: unknown[]) => unknown;
        send({ id, result: await method.apply(ours, message.args) });
      } catch (error) {
        send({ id, error: String(error) });
      }
      return;
    }
    if (message.error === undefined) open.get(id)?.resolve(message.result);
    else open.get(id)?.reject(new Error(message.error));
    open.delete(id);
    if (open.size === 0) socket.unref();
  }
  const lines = createInterface(socket.setNoDelay().on('close', rejectAll));
  lines.on('line', (line) => void receive(Object(tryParseJson(line)) as Message));
  // The `close` that follows an error rejects the open calls.
  for (const emitter of [socket, lines]) emitter.on('error', () => undefined);
  let count = 0;
  return (name, ...args) =>
    new Promise((resolve, reject) => {
      open.set(++count, { resolve, reject });
      send({ id: count, name: String(name), args });
      if (socket.destroyed) rejectAll();
      else socket.ref();
    });
}
