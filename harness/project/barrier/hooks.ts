/**
 * The barrier for a target's hooks: `setup`, `requests`, the client and its other functions. They run in splitbrain's
 * own process, from which a seccomp filter cannot be removed. So this file checks what a hook writes to a socket, and
 * starts the programs of a hook behind the barrier. The asynchronous context tells a hook's calls from the harness's.
 *
 * Writes are checked, and not connections, because a module may have connected while the target was loaded.
 */
import childProcess from 'node:child_process';
import { syncBuiltinESMExports } from 'node:module';
import { Server, Socket } from 'node:net';
import { quoted } from '../../base/shell.ts';
import { wrapMethod } from '../../base/wrap-method.ts';
import { hostAndPort } from '../../cluster/access.ts';
import type { ProcessStart } from '../../external/barrier.ts';
import { findVisit } from '../../external/visit.ts';
import { findOnPath } from '../../platform/executable.ts';
import { type Destination, formatDestination, isLocal, readDestination } from '../destination.ts';
import type { Foreign } from '../foreign.ts';
import { HANDSHAKE_BYTES_MAX, isHttp, recognizeAddress, recognizeHandshake } from '../recognize.ts';
import type { Routes } from '../routes.ts';
import { findClosed } from './closed.ts';
import { checkNativeCalls } from './native-drivers.ts';
import type { EnclosedCommand } from './protocol.ts';

const SHELL = '/bin/sh';
const STANDARD_STREAMS = 3;

interface HookGuard {
  readonly routes: Routes;
  readonly listOwnAddresses: () => readonly string[];
  /** Returns the error for the hook. */
  readonly refuse: (foreign: Foreign) => Error;
  readonly enclose: (start: ProcessStart, descriptors: EnclosedCommand['descriptors']) => ProcessStart;
}

interface ChildOptions {
  readonly env?: NodeJS.ProcessEnv;
  readonly shell?: boolean | string;
  readonly stdio?: unknown;
}

const guardsByState = new WeakMap<object, HookGuard>();
const destinations = new WeakMap<Socket, Destination>();
const checkedSockets = new WeakSet<Socket>();
/** A driver reconnects and repeats its command outside the hook's context, so a refused server stays refused. */
const errorsByServer = new Map<string, Error>();
let isInstalled = false;

/** Guards the hooks that get this `state`, until the returned function is called. */
export function guardHooks(state: object, guard: HookGuard): () => void {
  if (!isInstalled) {
    isInstalled = true;
    guardSockets();
    checkNativeCalls(checkNativeCall);
    guardChildren();
    guardBlockingChildren();
    syncBuiltinESMExports();
  }
  guardsByState.set(state, guard);
  return () => guardsByState.delete(state);
}

function findGuard(): HookGuard | undefined {
  const visit = findVisit();
  return visit && guardsByState.get(visit.access.state);
}

function guardSockets(): void {
  wrapMethod(Socket.prototype, 'connect', (socket, args, connect) => {
    destinations.set(socket, readDestination(args));
    checkedSockets.delete(socket);
    return connect();
  });
  // Each write of a connected socket ends in this method, before any encryption.
  const write = Reflect.get(Socket.prototype, '_writeGeneric') as (...args: unknown[]) => void;
  Reflect.set(Socket.prototype, '_writeGeneric', function (this: Socket, ...args: unknown[]): void {
    const error = checkedSockets.has(this) || this.connecting ? undefined : checkWrite(this, args[1]);
    if (error === undefined) write.apply(this, args);
    else (args.at(-1) as (failure: Error) => void)(error);
  });
}

/** @param data a chunk, or a list of `{ chunk }` */
function checkWrite(socket: Socket, data: unknown): Error | undefined {
  const guard = findGuard();
  if (guard === undefined && errorsByServer.size === 0) return undefined;
  // The peer of an accepted socket is a client. Its port is random, and may be that of a database, such as 33060.
  if (Reflect.get(socket, 'server') instanceof Server) return undefined;
  const { remoteAddress, remotePort } = socket;
  const peer =
    remoteAddress === undefined ? undefined : { host: remoteAddress, endpoint: String(remotePort) };
  const to = destinations.get(socket) ?? peer;
  // A pipe to a child or to the terminal has neither a destination nor a peer.
  if (to === undefined) {
    if (guard !== undefined) checkedSockets.add(socket);
    return undefined;
  }
  const server = formatDestination(peer ?? to);
  const earlier = errorsByServer.get(server);
  if (earlier !== undefined || guard === undefined) return earlier;
  const chunk = Array.isArray(data) ? (data[0] as { chunk: unknown }).chunk : data;
  const bytes = Buffer.from((chunk as string).slice(0, HANDSHAKE_BYTES_MAX));
  const foreign = isOwn(to, guard) ? undefined : identifyDatabase(to, bytes, guard.routes);
  if (foreign === undefined) {
    checkedSockets.add(socket);
    return undefined;
  }
  const error = guard.refuse(foreign);
  errorsByServer.set(server, error);
  return error;
}

function checkNativeCall(title: string, ports: readonly number[]): Error | undefined {
  const guard = findGuard();
  const isOwnPort = (address: string): boolean => ports.includes(hostAndPort(address).port);
  if (guard === undefined || guard.listOwnAddresses().some(isOwnPort)) return undefined;
  const address = `the address that ${title} has got`;
  return guard.refuse({ cause: 'other database', title: 'a database', address });
}

function isOwn(to: Destination, { listOwnAddresses }: HookGuard): boolean {
  return listOwnAddresses()
    .map(hostAndPort)
    .some(({ host, port }) => {
      const isSameHost = host === to.host || (isLocal(to) && isLocal({ host, endpoint: '' }));
      return isSameHost && String(port) === to.endpoint;
    });
}

function identifyDatabase(to: Destination, bytes: Buffer, routes: Routes): Foreign | undefined {
  const kind =
    recognizeHandshake('client', bytes)?.kind ?? (isHttp(bytes) ? undefined : recognizeAddress(to, routes));
  if (kind === undefined) return findClosed(to, { closesOtherDatabases: true });
  return { cause: 'no server', kind, address: formatDestination(to) };
}

/** All asynchronous functions of `child_process` end in this method. */
function guardChildren(): void {
  wrapMethod(childProcess.ChildProcess.prototype, 'spawn', (_, [given], spawn) => {
    const options = given as { file: string; args: string[]; envPairs: string[]; stdio?: unknown };
    const guard = findGuard();
    if (guard === undefined) return spawn();
    const env = Object.fromEntries(options.envPairs.map((pair) => pair.split(/=(.*)/s))) as NodeJS.ProcessEnv;
    if (isMissing(options.file, env)) return spawn();
    const descriptors = listDescriptors(options.stdio);
    const channel = Array.isArray(options.stdio) ? options.stdio.indexOf('ipc') : -1;
    if (channel >= 0) env['NODE_CHANNEL_FD'] = String(channel);
    const start = guard.enclose({ command: options.file, args: options.args.slice(1), env }, descriptors);
    // Node sets NODE_CHANNEL_FD again. Unless `env` removes it, the barrier's process takes the child's messages.
    const isEnclosed = start.command !== options.file || start.args.length !== options.args.length - 1;
    const prefix = channel >= 0 && isEnclosed ? ['/usr/bin/env', '-u', 'NODE_CHANNEL_FD'] : [];
    const words = [...prefix, start.command, ...start.args];
    const envPairs = Object.entries(start.env).flatMap(([name, value]) =>
      value === undefined ? [] : `${name}=${value}`,
    );
    Object.assign(options, { file: words[0], args: words, envPairs });
    return spawn();
  });
}

function guardBlockingChildren(): void {
  for (const name of ['spawnSync', 'execSync', 'execFileSync'])
    wrapMethod(childProcess, name, (_, args, run) => {
      const guard = findGuard();
      if (guard === undefined) return run();
      const { words, shell, options } = readBlockingCall(name, args);
      const usesShell = name === 'execSync' || Boolean(shell);
      const shellFile = typeof shell === 'string' ? shell : SHELL;
      const [command, ...rest] = usesShell ? [shellFile, '-c', words.join(' ')] : words;
      const { env = process.env, stdio } = options;
      if (isMissing(command, env)) return run();
      const start = guard.enclose({ command, args: rest, env }, listDescriptors(stdio));
      const enclosed = [start.command, ...start.args];
      const line = name === 'execSync' ? `exec ${enclosed.map(quoted).join(' ')}` : enclosed.join(' ');
      const call = name === 'execSync' ? [line] : [start.command, start.args];
      args.splice(0, args.length, ...call, { ...options, env: start.env });
      try {
        return run();
      } catch (error) {
        // The error quotes the command. The hook should see its own command there, and not the enclosed one.
        if (error instanceof Error) error.message = error.message.replace(line, () => words.join(' '));
        throw error;
      }
    });
}

/** `execSync` takes a command and options. The other functions may also take a list of arguments between the two. */
function readBlockingCall(
  name: string,
  args: readonly unknown[],
): { words: string[]; shell: ChildOptions['shell']; options: ChildOptions } {
  const hasList = name !== 'execSync' && (Array.isArray(args[1]) || !args[1]);
  const list: unknown[] = hasList && Array.isArray(args[1]) ? args[1] : [];
  const { shell, ...options } = { ...(args[hasList ? 2 : 1] as ChildOptions | undefined) };
  return { words: [args[0], ...list].map(String), shell, options };
}

/** A missing program is not enclosed, so that the hook gets Node's usual ENOENT. */
function isMissing(command: string, { PATH }: NodeJS.ProcessEnv): boolean {
  return !command.includes('/') && findOnPath(command, PATH) === undefined;
}

function listDescriptors(stdio: unknown): number[] {
  const length = Math.max(STANDARD_STREAMS, Array.isArray(stdio) ? stdio.length : 0);
  return Array.from({ length }, (_, descriptor) => descriptor);
}
