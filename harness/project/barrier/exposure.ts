/**
 * On a machine without the barrier, finds the user's databases that a program could reach. A local server is dialled,
 * and gets no byte. A remote one is not even dialled: it may be production, or come within reach later, as by a VPN.
 */
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { UsageError } from '../../base/errors.ts';
import { printable } from '../../base/words.ts';
import { type NamedAddress, listNamedAddresses } from '../addresses.ts';
import { type Destination, formatDestination, isLocal } from '../destination.ts';
import { KINDS, REDIRECTIONS } from '../kinds.ts';
import { BARRIER_VARIABLE, findBarrierObstacle, isSwitchedOff } from './barrier.ts';

const ADDRESSES_SHOWN_MAX = 10;
/** A dial that takes this long counts as a listening server, whose queue of connections is full. */
const DIAL_MS_MAX = 2000;
const SOCKET_FOLDERS = [
  '/tmp',
  ...['postgresql', 'mysqld', 'redis'].map((name) => `/var/run/${name}`),
  '/var/lib/mysql',
];
/** Other hosts are placeholders, such as `<host>`. */
const HOST = /^[\w.:,%-]+$/;

/** The first result stays, because splitbrain's own server may later take a usual port. */
const errorsByProject = new Map<string, Promise<UsageError | undefined>>();

/** Returns the error that must stop the project's programs before they start. */
export function findExposure(directory: string): Promise<UsageError | undefined> {
  return errorsByProject.getOrInsertComputed(directory, async () => {
    const obstacle = await findBarrierObstacle();
    if (obstacle === undefined || isSwitchedOff()) return undefined;
    // The user's commands run in the current folder, and a target's programs in the target's.
    const named = [...new Set([directory, process.cwd()])].flatMap((folder) =>
      listNamedAddresses(folder, process.env),
    );
    const exposed = await listExposed([...named, ...listUsualAddresses()]);
    return exposed.length === 0 ? undefined : new UsageError(describeExposure(obstacle, exposed));
  });
}

/** @param socketFolders where servers usually have their Unix sockets */
export function listUsualAddresses(socketFolders = SOCKET_FOLDERS): NamedAddress[] {
  const files = socketFolders.flatMap((folder) =>
    (attempt(() => readdirSync(folder)) ?? []).map((name) => join(folder, name)),
  );
  return KINDS.flatMap((kind) => {
    const { port, socketPaths } = REDIRECTIONS[kind];
    const sockets = files.filter((file) => socketPaths?.test(file));
    return [
      { to: { host: 'localhost', endpoint: String(port) }, source: 'its usual port' },
      ...sockets.map((endpoint) => ({ to: { host: '', endpoint }, source: 'its usual socket' })),
    ].map((address) => ({ ...address, kind, isHint: false }));
  });
}

/** One line for each server that listens or is remote, without its login. */
export async function listExposed(addresses: readonly NamedAddress[]): Promise<string[]> {
  const byServer = Map.groupBy(addresses, ({ to, source }) =>
    to === undefined ? source : formatDestination({ ...to, host: isLocal(to) ? '' : to.host }),
  );
  const lines = await Promise.all(
    [...byServer.values()].map(async (names) => {
      const address = names.find(({ isHint }) => !isHint) ?? names[0];
      const { kind, to, source } = address;
      const where = to === undefined ? '' : ` at ${formatDestination(to)}`;
      return (await isExposed(address)) ? `${REDIRECTIONS[kind].title}${where} (${source})` : [];
    }),
  );
  return lines.flat();
}

async function isExposed({ to, isHint }: NamedAddress): Promise<boolean> {
  if (to === undefined) return !isHint;
  const { host, endpoint } = to;
  // PostgreSQL's clients name the folder of the socket, and MySQL's the socket itself.
  if (host.startsWith('/')) {
    const paths = [host, join(host, `.s.PGSQL.${endpoint}`)];
    return isAnyListening(paths.map((path) => ({ host: '', endpoint: path })));
  }
  if (host.toLowerCase() === 'localhost')
    return isAnyListening(['127.0.0.1', '::1'].map((address) => ({ host: address, endpoint })));
  if (isLocal(to)) return isAnyListening([to]);
  if (isHint || !HOST.test(host)) return false;
  const isDomainOrIp = /[.:]/.test(host);
  if (isDomainOrIp) return true;
  // A name such as `db` is usually that of a Compose service, which only other containers can look up.
  const found = await lookup(host).catch(() => undefined);
  if (found === undefined) return false;
  const resolved = { host: found.address, endpoint };
  return !isLocal(resolved) || isAnyListening([resolved]);
}

async function isAnyListening(destinations: readonly Destination[]): Promise<boolean> {
  const results = await Promise.all(destinations.map((to) => dial(to).catch(() => false)));
  return results.includes(true);
}

/** Rejects if nothing listens. */
async function dial({ host, endpoint }: Destination): Promise<boolean> {
  const socket = connect(host === '' ? { path: endpoint } : { host, port: Number(endpoint) });
  socket.setTimeout(DIAL_MS_MAX);
  await Promise.race([once(socket, 'connect'), once(socket, 'timeout')]).finally(() => socket.destroy());
  return true;
}

export function describeExposure(obstacle: string, exposed: readonly string[]): string {
  const shown = exposed.slice(0, ADDRESSES_SHOWN_MAX);
  const more = exposed.length - shown.length;
  return [
    "nothing was run, because the project's programs could change your own databases:",
    ...shown.map((line) => `  ${line}`),
    ...(more > 0 ? [`  ${more} more addresses`] : []),
    `Stop the local servers, and unset remote addresses. Or set ${BARRIER_VARIABLE}=off, if their data may be lost.`,
    `The barrier that would protect them is not available: ${obstacle}.`,
  ]
    .map(printable)
    .join('\n');
}
