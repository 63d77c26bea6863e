/**
 * The functions that the harness and the preload script offer each other over a channel. For a test with one request:
 *
 *     process: greet, enterFile, announceRequest
 *     harness: serve
 *     process: endTest
 *     harness: beginRace, sendCopy, sendCopy, …, endSegment
 *
 * Facts that a process must read synchronously are not sent, but kept in files (shared-files.ts).
 */
import type { HttpResponse } from '../../../cluster/access.ts';
import type { TracerSettings } from '../../../external/origins/client.ts';
import type { Destination } from '../../../project/destination.ts';
import type { FileRules } from '../../../project/files/rules.ts';
import type { Routes } from '../../../project/routes.ts';
import type { SentRequest } from '../record/exchange.ts';

/** The harness writes these settings into the first line of the preload script. */
export interface PreloadSettings {
  /** The directory with the files that the harness and all processes share (shared-files.ts). */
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
  readonly fileRules: FileRules;
  /** How long the script waits for a request's remaining work. A timer with a longer delay is not part of that work. */
  readonly lateMsMax: number;
  /** The absolute paths of the test files to run. Undefined means every file. */
  readonly files?: readonly string[] | undefined;
  /** Shorter timeouts of tests and hooks are raised to this value. */
  readonly timeoutMsMin: number;
  /** Present if the processes must trace the source line behind each database statement. */
  readonly tracer?: TracerSettings | undefined;
}

export type RequestHead = Omit<SentRequest, 'body'>;
export type RequestLine = Pick<RequestHead, 'method' | 'path'>;

/** What a process has observed while its application served a test's request. */
export interface ServedRequest {
  /** The body of the request, in Base64. */
  readonly body: string;
  /** Absent if the request cannot be sent again, because it streams or has too large a body. */
  readonly response?: HttpResponse | undefined;
  /** The longest delay, up to `lateMsMax`, of the timers that the request has left pending, or 0 if there are none. */
  readonly lateMs: number;
}

export interface CopyResult {
  readonly response: HttpResponse;
  /** Present if the copy tried something that preload/guard.ts forbids: a phrase that says what, with a remedy. */
  readonly obstacle?: string | undefined;
}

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
}

export interface ProcessCalls {
  /** Hands the announced request to the application, and resolves when the application has responded. */
  serve(id: number): Promise<ServedRequest>;
  /**
   * Sends a copy of a served request to the application that has served it.
   *
   * @param routes the routes that get the blame if the copy tries to change a file
   * @param replacement a request to send to that application instead, with its body in Base64
   */
  sendCopy(
    id: number,
    routes: readonly string[],
    replacement?: RequestHead & { body: string },
  ): Promise<CopyResult>;
  /** Prepares the process for copies. It may be called several times before `endSegment`. */
  beginRace(): Promise<void>;
  /** Says that the requests served so far get no more copies, and that the tests are about to go on. */
  endSegment(): void;
  /** Returns the names of the environment variables that contain this port, for an error message. */
  findVariables(port: number): string[];
}
