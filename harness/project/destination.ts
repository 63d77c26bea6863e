/** Where a socket of the user's program connects to. */

const LOOPBACK = /^(?:localhost|(?:::ffff:)?127(?:\.\d+){3}|::1?|0\.0\.0\.0)$/i;

export interface Destination {
  /** Empty for a Unix socket. */
  readonly host: string;
  /** The port, or the path of a Unix socket. */
  readonly endpoint: string;
}

export const formatDestination = ({ host, endpoint }: Destination): string =>
  host === '' ? endpoint : `${host}:${endpoint}`;

export const isLocal = ({ host }: Destination): boolean => host === '' || LOOPBACK.test(host);

export const isAmong = (to: Destination, ports: readonly number[]): boolean =>
  isLocal(to) && ports.includes(Number(to.endpoint));

/** Takes all forms of the arguments of `connect`. */
export function readDestination(args: unknown[]): Destination {
  const [first, second] = args.flat();
  const plain =
    typeof first === 'string' && Number.isNaN(Number(first))
      ? { path: first }
      : { port: first, host: second };
  const { path, port, host } = (typeof first === 'object' ? { ...first } : plain) as Record<string, unknown>;
  if (typeof path === 'string' && path !== '') return { host: '', endpoint: path };
  return { host: typeof host === 'string' && host !== '' ? host : 'localhost', endpoint: String(port) };
}
