/**
 * The sockets that processes hold: from /proc on Linux, and from `lsof` elsewhere. All nodes dial from the same
 * loopback address, so only the operating system can tell whose connection has arrived at a proxy.
 */
import { execFile } from 'node:child_process';
import { readdirSync, readlinkSync } from 'node:fs';
import { attempt, tryReadFile } from '../../base/attempt.ts';
import { HAS_PROC } from '../process-table.ts';

export interface HeldSocket {
  readonly pid: number;
  readonly port: number;
  /** The port of the other end. Undefined if the socket listens. */
  readonly peerPort: number | undefined;
}

type Protocol = 'tcp' | 'udp';

const LSOF_MS_MAX = 5000;
export const LISTENING = '0A';
/** The state of a UDP socket that receives from anyone. */
const UNCONNECTED = '07';
/** 127.x.x.x, also inside an IPv6 address, or ::1. /proc writes each four bytes backwards. */
export const LOOPBACK_IN_PROC = /^(?:(?:0{16}FFFF0000)?.{6}7F|0{24}01000000):/;
const LOOPBACK_IN_LSOF = /^(?:127\.|\[::(?:ffff:)?127\.|\[::1\])/;

/** The sockets that listen, or are connected to loopback or `anywhere`. What cannot be read is left out. */
export async function socketsOf(
  pids: readonly number[],
  anywhere = false,
  protocol: Protocol = 'tcp',
): Promise<HeldSocket[]> {
  if (pids.length === 0) return [];
  return HAS_PROC ? socketsByProc(pids, anywhere, protocol) : socketsByLsof(pids, anywhere, protocol);
}

function socketsByProc(pids: readonly number[], anywhere: boolean, protocol: Protocol): HeldSocket[] {
  const holders = new Map(pids.flatMap((pid) => listOpenFiles(pid).map((file) => [file, pid] as const)));
  // Each read returns one page. Asynchronous reads would each wait for all busy clients, which adds up to seconds.
  const tables = [protocol, `${protocol}6`].map((name) => tryReadFile(`/proc/net/${name}`));
  return tables
    .join('')
    .split('\n')
    .flatMap((line): HeldSocket[] => {
      const [, local, remote, state, , , , , , inode] = line.trim().split(/ +/, 10);
      const pid = holders.get(`socket:[${inode}]`);
      const listens = state === (protocol === 'tcp' ? LISTENING : UNCONNECTED);
      if (pid === undefined || (!listens && !anywhere && !LOOPBACK_IN_PROC.test(remote))) return [];
      return [{ pid, port: parsePort(local), peerPort: listens ? undefined : parsePort(remote) }];
    });
}

export function parsePort(address: string): number {
  return Number.parseInt(address.slice(-4), 16);
}

function listOpenFiles(pid: number): string[] {
  const names = attempt(() => readdirSync(`/proc/${pid}/fd`)) ?? [];
  return names.flatMap((name) => attempt(() => readlinkSync(`/proc/${pid}/fd/${name}`)) ?? []);
}

export async function socketsByLsof(
  pids: readonly number[],
  anywhere = false,
  protocol: Protocol = 'tcp',
): Promise<HeldSocket[]> {
  const args = ['-nP', '-w', '-a', `-i${protocol.toUpperCase()}`, '-p', pids.join(','), '-Fpn'];
  // `lsof` also fails if one of the processes has no socket, so only its output counts.
  const text = await new Promise<string>((resolve) => {
    execFile('lsof', args, { timeout: LSOF_MS_MAX, maxBuffer: Infinity }, (_, output) => resolve(output));
  });
  return text.split(/^p/m).flatMap((part) =>
    [...part.matchAll(/^n\S+?:(\d+)(?:->(\S+):(\d+))?$/gm)].flatMap((match): HeldSocket[] => {
      const host = match.at(2);
      if (host !== undefined && !anywhere && !LOOPBACK_IN_LSOF.test(host)) return [];
      const peerPort = host === undefined ? undefined : Number(match[3]);
      return [{ pid: Number.parseInt(part, 10), port: Number(match[1]), peerPort }];
    }),
  );
}
