/**
 * Connects to an engine over SSH as the `docker` command does: each connection is an `ssh` process that runs
 * `docker system dial-stdio` on the other machine. So the user's keys, agent, ~/.ssh/config and known hosts all apply.
 * dockerode's own SSH client reads none of those files, and accepts any host key.
 */
import { execFileSync, spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { attempt } from '../../base/attempt.ts';
import { oneAtATime } from '../../base/settle.ts';
import { quoted } from '../../base/shell.ts';

const LOGIN_TIMEOUT_S = 30;
/** By default, sshd drops new connections while ten are logging in (MaxStartups). A suite has several processes. */
const LOGINS_MAX = 3;
const loginQueues = Array.from({ length: LOGINS_MAX }, () => oneAtATime());
let loginCount = 0;

/** Resolves when the engine has responded. Rejects with the message of `ssh`. */
export function connectOverSsh(address: string): Promise<Socket> {
  return loginQueues[loginCount++ % LOGINS_MAX](() => logIn(new URL(address)));
}

/** The host in the address may be an alias of ~/.ssh/config, which only `ssh` can resolve. */
export function resolveSshHost(address: string): string {
  const url = new URL(address);
  const options = { encoding: 'utf8', stdio: 'pipe', timeout: LOGIN_TIMEOUT_S * 1000 } as const;
  const settings = attempt(() => execFileSync('ssh', ['-G', ...listDestination(url)], options));
  const host = /^hostname (.+)$/m.exec(settings ?? '')?.[1];
  return host?.includes(':') === true ? `[${host}]` : (host ?? url.hostname);
}

/** The engine's socket on the other machine, if the address names one. */
export function parseRemoteSocket({ pathname }: URL): string | undefined {
  return /[^/]/.test(pathname) ? decodeURIComponent(pathname) : undefined;
}

/** IPv6 addresses have brackets only in URLs. */
export function parseHost({ hostname }: URL): string {
  return hostname.replace(/^\[(.*)\]$/, '$1');
}

function listDestination(url: URL): string[] {
  const user = url.username === '' ? [] : ['-l', decodeURIComponent(url.username)];
  const port = url.port === '' ? [] : ['-p', url.port];
  return [...user, ...port, '--', parseHost(url)];
}

function logIn(url: URL): Promise<Socket> {
  const remoteSocket = parseRemoteSocket(url);
  const hostOption = remoteSocket === undefined ? '' : ` ${quoted(`--host=unix://${remoteSocket}`)}`;
  const command = `docker${hostOption} system dial-stdio`;
  const args = ['-T', '-o', `ConnectTimeout=${LOGIN_TIMEOUT_S}`, ...listDestination(url), command];
  // The shell joins input and output into one real socket, with the timeouts and `unref` that HTTP clients need.
  // Without the terminal, ssh cannot prompt, and Ctrl-C leaves the connections that the clean-up uses.
  const ssh = spawn('/bin/sh', ['-c', 'exec ssh "$@" <&3 >&3 3>&-', 'sh', ...args], {
    stdio: ['ignore', 'ignore', 'pipe', 'pipe'],
    detached: true,
  });
  const [, , stderr, socket] = ssh.stdio as unknown as Socket[];
  for (const handle of [ssh, stderr, socket]) handle.unref();
  // If ssh exits, its message says more than the socket's error.
  socket.on('error', () => undefined).on('close', () => ssh.kill());
  return new Promise((resolve, reject) => {
    let message = '';
    stderr.setEncoding('utf8').on('data', (text: string) => (message += text));
    ssh.on('error', reject).on('close', () => {
      reject(
        new Error(`ssh failed: ${message.trim().replaceAll(/\s+/g, ' ') || 'the connection was closed'}`),
      );
    });
    const giveUp = (): void => void socket.destroy();
    let response = '';
    const read = (chunk: Buffer): void => {
      response += chunk.toString('latin1');
      if (response.endsWith('\r\n\r\n'))
        resolve(socket.off('data', read).off('timeout', giveUp).setTimeout(0).ref());
    };
    // Only a response shows that the login is over.
    socket.on('data', read).setTimeout(2 * LOGIN_TIMEOUT_S * 1000, giveUp);
    socket.write('HEAD /_ping HTTP/1.1\r\nHost: docker\r\n\r\n');
  });
}
