/** Notices a connection to a database that splitbrain has not started, and finds the variable that leads there. */
import type { Socket } from 'node:net';
import { attempt } from '../../../base/attempt.ts';
import { type Settings, addEvent } from '../protocol.ts';
import { wrapMethod } from '../../../external/origins/wrap-method.ts';
import { type Destination, formatDestination } from './guard.ts';

/** `greeting` matches the first bytes of a client, in hexadecimal: a login or a request for TLS, and any command. */
const KINDS = [
  { kind: 'PostgreSQL', port: 5432, scheme: /^postgres(?:ql)?:/, greeting: /^0000.{4}(?:0003000.|04d2162f)/ },
  { kind: 'Redis', port: 6379, scheme: /^rediss?:/, greeting: /^2a(?:3\d)+0d0a24/ },
];
const GREETING_BYTES = 8;

/** Jest gives each test file a copy of the variables. */
export const tests = { env: process.env };

export function watchDatabases({ directory }: Settings): (socket: Socket, to: Destination) => void {
  const told = new Set<string>();
  const isNew = (key: string): boolean => told.size < told.add(key).size;
  return (socket, to) => {
    const address = formatDestination(to);
    // The name of PostgreSQL's socket ends with its port.
    const port = Number(/\d*$/.exec(to.endpoint)?.[0]);
    const report = (found: { readonly kind: string } | undefined): void => {
      if (found !== undefined && isNew(`${found.kind} ${address}`))
        addEvent(directory, 'foreign', { kind: found.kind, address, variables: findVariables(port) });
    };
    if (isNew(to.endpoint)) addEvent(directory, 'dials', to.endpoint);
    // A server that is not running never gets a greeting.
    const values = findVariables(port).map((name) => String(tests.env[name]));
    report(KINDS.find((one) => one.port === port || values.some((value) => one.scheme.test(value))));
    let hasWritten = false;
    wrapMethod(socket, 'write', (_, [chunk], write) => {
      if (hasWritten) return write();
      hasWritten = true;
      const first =
        attempt(() => Buffer.from((chunk as string).slice(0, GREETING_BYTES)).toString('hex')) ?? '';
      report(KINDS.find(({ greeting }) => greeting.test(first)));
      return write();
    });
  };
}

export function findVariables(port: number): string[] {
  const findPort = (value: string): number | undefined => {
    const url = value.includes('://') ? attempt(() => new URL(value)) : undefined;
    if (url === undefined) return Number(/(?:^|:)(\d+)$/.exec(value)?.[1]);
    return url.port === '' ? KINDS.find(({ scheme }) => scheme.test(value))?.port : Number(url.port);
  };
  return Object.keys(tests.env).filter((name) => findPort(String(tests.env[name])) === port);
}
