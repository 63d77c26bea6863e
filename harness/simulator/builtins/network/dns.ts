/** `node:dns` without a resolver. A simulation has only loopback, so a question about any other name is refused. */
import dns, { type LookupAddress, type LookupOptions } from 'node:dns';
import { isIP } from 'node:net';
import { LOOPBACK } from '../../../cluster/ports.ts';
import type { Host } from '../../guard/host.ts';
import { refuse, replaceForApplications as replace } from '../replace.ts';

export const UNDECLARED =
  'only the instances and the databases in `uses` exist here, at the addresses that they are given';

const LOCAL_NAME = /^(?:localhost\.?|(?:::ffff:)?127(?:\.\d+){3}|0\.0\.0\.0|::1?)$/i;

export function isLocalName(host: Host, name: string): boolean {
  return LOCAL_NAME.test(name) || name === host.id;
}

export function replaceDns(): void {
  replace(dns, 'lookup', (host, args) => {
    const found = lookUp(host, args);
    const results = Array.isArray(found) ? [found] : [found.address, found.family];
    process.nextTick(args.at(-1) as () => void, null, ...results);
    return {};
  });
  replace(dns.promises, 'lookup', (host, args) => Promise.resolve(lookUp(host, args)));
  for (const holder of [dns, dns.promises, dns.Resolver.prototype, dns.promises.Resolver.prototype])
    for (const name of Object.getOwnPropertyNames(holder))
      if (/^(?:resolve|reverse|lookupService)/.test(name))
        replace(holder, name, (host, [asked]) => refuse(host, `dns.${name}(${String(asked)})`, UNDECLARED));
}

function lookUp(host: Host, [asked, options]: unknown[]): LookupAddress | LookupAddress[] {
  const name = String(asked);
  if (isIP(name) === 0 && !isLocalName(host, name)) refuse(host, `dns.lookup(${name})`, UNDECLARED);
  const address = isIP(name) === 0 ? LOOPBACK : name;
  const found = { address, family: isIP(address) };
  return (options as LookupOptions | null | undefined)?.all === true ? [found] : found;
}
