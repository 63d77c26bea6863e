/** `node:dns` without a resolver. The only names are `localhost` and the ids of the nodes. Any other is refused. */
import dns, { type LookupAddress, type LookupOptions } from 'node:dns';
import { isIP } from 'node:net';
import { LOOPBACK } from '../../../cluster/ports.ts';
import type { Host } from '../../guard/host.ts';
import { refuse, replaceForApplications as replace } from '../replace.ts';
import { isLoopback } from './endpoint.ts';
import { createLookupError, hasNetwork } from './handle.ts';

export const UNDECLARED = 'only the nodes of the target exist here, at the addresses that they are given';

export function replaceDns(): void {
  replace(dns, 'lookup', (host, args) => {
    const found = lookUp(host, args);
    const callback = args.at(-1) as () => void;
    if (found instanceof Error) process.nextTick(callback, found);
    else if (Array.isArray(found)) process.nextTick(callback, null, found);
    else process.nextTick(callback, null, found.address, found.family);
    return {};
  });
  replace(dns.promises, 'lookup', (host, args) => {
    const found = lookUp(host, args);
    return found instanceof Error ? Promise.reject(found) : Promise.resolve(found);
  });
  for (const holder of [dns, dns.promises, dns.Resolver.prototype, dns.promises.Resolver.prototype])
    for (const name of Object.getOwnPropertyNames(holder))
      if (/^(?:resolve|reverse|lookupService)/.test(name))
        replace(holder, name, (host, [asked]) => refuse(host, `dns.${name}(${String(asked)})`, UNDECLARED));
}

function lookUp(host: Host, [asked, options]: unknown[]): LookupAddress | LookupAddress[] | Error {
  const name = String(asked);
  if (isIP(name) === 0 && hasNetwork(host) && host.tcp.isHidden(host.id, name))
    return createLookupError(name);
  const address = findAddress(host, name) ?? refuse(host, `dns.lookup(${name})`, UNDECLARED);
  const found = { address, family: isIP(address) };
  return (options as LookupOptions | null | undefined)?.all === true ? [found] : found;
}

export function findAddress(host: Host, name: string): string | undefined {
  if (isIP(name) !== 0) return name;
  if (isLoopback(name)) return LOOPBACK;
  return hasNetwork(host) ? host.tcp.lookUp(name) : undefined;
}
