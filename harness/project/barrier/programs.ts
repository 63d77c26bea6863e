/** Tells a database on this machine by its program, for a client whose bytes show nothing, as with TLS. */
import { readdirSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { tryReadFile } from '../../base/attempt.ts';
import { socketsOf } from '../../platform/process/socket-table.ts';
import { type Destination, isLocal } from '../destination.ts';
import { type Database, KINDS, REDIRECTIONS } from '../kinds.ts';

export function identifyProgram(pid: number): Database | undefined {
  const name = tryReadFile(`/proc/${pid}/comm`).trim();
  return KINDS.find((kind) => REDIRECTIONS[kind].serverPrograms?.test(name));
}

/** Reading the sockets of processes is slow, so this skips the databases that show themselves before any encryption. */
export async function identifyPort(to: Destination): Promise<Database | undefined> {
  for (const kind of KINDS)
    if (REDIRECTIONS[kind].hidesBehindTls === true && (await listensAt(kind, to))) return kind;
  return undefined;
}

async function listensAt(kind: Database, to: Destination): Promise<boolean> {
  const addresses = Object.values(networkInterfaces()).flat();
  if (!isLocal(to) && !addresses.some((local) => local?.address === to.host)) return false;
  const pids = readdirSync('/proc')
    .map(Number)
    .filter((pid) => pid > 0 && identifyProgram(pid) === kind);
  // The sockets of another user's process are hidden, but a server such as Redis has its port in its title.
  const title = new RegExp(String.raw`^\S+ \S+:${to.endpoint}\b`);
  if (pids.some((pid) => title.test(tryReadFile(`/proc/${pid}/cmdline`)))) return true;
  const sockets = await socketsOf(pids);
  return sockets.some(({ port, peerPort }) => peerPort === undefined && String(port) === to.endpoint);
}
