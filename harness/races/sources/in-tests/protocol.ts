/**
 * The protocol between the harness and the *preload script* (preload/), which every Node process of the user's tests
 * loads. The script reports the tests' requests, and sends them again when the harness races them. A request that is
 * sent again is called a *copy*.
 *
 * The two sides share information in two ways:
 * - A process that runs tests or serves requests opens a TCP connection to the harness. Over that *channel*, each side
 *   calls the other side's functions (`HarnessCalls` and `ProcessCalls`).
 * - Facts that every process must be able to read synchronously, even while it starts, are files in a shared
 *   directory: one append-only file for each kind of event (`Events`), and the flag `RACING_FILE`.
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

// Saved at load time, because the tests may mock `fs` later.
const { appendFileSync, existsSync, readFileSync } = fs;

/** This file exists in the shared directory while the harness sends copies. */
export const RACING_FILE = 'racing';

/** The harness writes these settings into the first line of the preload script. */
export interface PreloadSettings {
  /** The shared directory. */
  readonly directory: string;
  /** The loopback port at which the harness accepts channels. */
  readonly port: number;
  /** A process sends this secret in `greet`, so that other programs on this machine cannot call the harness. */
  readonly secret: string;
  /** The loopback ports of the harness and of the services that it has started. */
  readonly harnessPorts: readonly number[];
  /** Where the tests' connections to databases are redirected. */
  readonly routes: Routes;
  /** The test services that copies may reach (`--allow`). */
  readonly allowed: readonly Destination[];
  /** How long the script waits for a request's remaining work. A timer with a longer delay is not part of that work. */
  readonly lateMsMax: number;
  /** The absolute paths of the test files to run. Undefined means every file. */
  readonly files?: readonly string[] | undefined;
  /** Shorter timeouts of tests and hooks are raised to this value. */
  readonly timeoutMsMin: number;
  /** Present if the processes must trace the source line behind each database statement. */
  readonly tracer?: TracerSettings | undefined;
}

/** The kinds of event, with the value that each event stores. An *endpoint* is a port, or the path of a socket. */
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

export type RequestHead = Omit<SentRequest, 'body'>;
export type RequestLine = Pick<RequestHead, 'method' | 'path'>;

/** What a process has observed while its application served a test's request. */
export interface ServedRequest {
  /** The body of the request, in Base64. */
  readonly body: string;
  /** Absent if the request cannot be sent again, because it streams or has too large a body. */
  readonly response?: HttpResponse | undefined;
  /** The longest delay among the timers that the request has left pending, or 0 if there are none. */
  readonly lateMs: number;
}

export interface CopyResult {
  readonly response: HttpResponse;
  /** Present if the copy tried something that preload/guard.ts forbids: a phrase that says what, with a remedy. */
  readonly obstacle?: string | undefined;
}

/** The functions of the harness that a process of the tests can call. */
export interface HarnessCalls {
  /** Must be the first call on a channel. */
  greet(secret: string, pid: number): void;
  /**
   * Says that a test's request has arrived, and is held back until the harness calls `serve`. Resolves when the client
   * may have the response. If the harness has not called `serve` by then, the request goes on without being recorded.
   *
   * @param id identifies the request within its process
   * @param file the test file, if no known test runner calls `enterFile`. JSON turns `undefined` into `null`.
   */
  announceRequest(id: number, head: RequestHead, file?: string | null): Promise<void>;
  /** Says that the following requests come from this test file. */
  enterFile(file: string): Promise<void>;
  /** Says that a test's function has finished. Resolves when the test's requests have been raced. */
  endTest(title: string, hasFailed: boolean): Promise<void>;
  /** Says that the project's code has built a `Request`, which it may pass directly to a handler (direct-calls.ts). */
  noteBuiltRequest(request: RequestLine, atMs: number): void;
  /** Says that `fetch` has sent a request, which may be a `Request` that was reported as built. */
  noteFetch(request: RequestLine): void;
  /** Says that a copy has written to a file. Called once for each copy and file. */
  noteFileWrite(route: string, file: string): void;
}

/** The functions of a process of the tests that the harness can call. */
export interface ProcessCalls {
  /** Hands the announced request to the application, and resolves when the application has responded. */
  serve(id: number): Promise<ServedRequest>;
  /**
   * Sends a copy of a served request to the application that has served it.
   *
   * @param route the name under which the copy's writes to files are reported
   * @param replacement a request to send to that application instead, with its body in Base64
   */
  sendCopy(id: number, route: string, replacement?: RequestHead & { body: string }): Promise<CopyResult>;
  /** Prepares the process for copies. It may be called several times before `endSegment`. */
  beginRace(): Promise<void>;
  /** Says that the requests served so far get no more copies, and that the tests are about to go on. */
  endSegment(): Promise<void>;
  /** Returns the names of the environment variables that contain this port, for an error message. */
  findVariables(port: number): string[];
}

type Functions<Calls> = Record<keyof Calls, (...args: never[]) => unknown>;

/** Calls a function at the other end of a channel, as in `call('serve', 1)`. Rejects if the channel closes first. */
export type RemoteCaller<Calls extends Functions<Calls>> = <Name extends keyof Calls>(
  name: Name,
  ...args: Parameters<Calls[Name]>
) => Promise<Awaited<ReturnType<Calls[Name]>>>;

/** A call, or the reply to the call with the same id. */
type Message =
  | { readonly id: number; readonly name: string; readonly args: unknown[] }
  | { readonly id: number; readonly result?: unknown; readonly error?: string };

/**
 * Opens one end of a channel, on which each message is one line of JSON. The socket keeps this process alive only
 * while a call of this process awaits its reply, so the tests can exit as usual.
 *
 * @param localCalls the functions that the other end may call
 */
export function openChannel<RemoteCalls extends Functions<RemoteCalls>>(
  socket: Socket,
  localCalls: object,
): RemoteCaller<RemoteCalls> {
  const pendingCalls = new Map<number, { resolve(result: unknown): void; reject(error: Error): void }>();
  const send = (message: Message): void => {
    if (socket.writable) socket.write(`${JSON.stringify(message)}\n`);
  };
  const rejectPendingCalls = (): void => {
    for (const call of pendingCalls.values()) call.reject(new Error('its process has exited'));
    pendingCalls.clear();
  };
  async function receive(message: Message): Promise<void> {
    const { id } = message;
    if ('name' in message) {
      try {
        const method = Reflect.get(localCalls, message.name) as (...args: unknown[]) => unknown;
        send({ id, result: await method.apply(localCalls, message.args) });
      } catch (error) {
        send({ id, error: String(error) });
      }
      return;
    }
    if (message.error === undefined) pendingCalls.get(id)?.resolve(message.result);
    else pendingCalls.get(id)?.reject(new Error(message.error));
    pendingCalls.delete(id);
    if (pendingCalls.size === 0) socket.unref();
  }
  const lines = createInterface(socket.setNoDelay().on('close', rejectPendingCalls));
  // A line that is not JSON becomes an empty object, which `receive` ignores.
  lines.on('line', (line) => void receive(Object(tryParseJson(line)) as Message));
  // An error needs no handling, because the `close` event that follows it rejects the pending calls.
  for (const emitter of [socket, lines]) emitter.on('error', () => undefined);
  let lastId = 0;
  return (name, ...args) =>
    new Promise((resolve, reject) => {
      const id = ++lastId;
      pendingCalls.set(id, { resolve, reject });
      send({ id, name: String(name), args });
      if (socket.destroyed) rejectPendingCalls();
      else socket.ref();
    });
}
