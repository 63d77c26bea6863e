/**
 * The ports and host names of a service. All services share the one network of the run, because faults act on its
 * links. Clients come through free loopback ports, and advertised.ts chooses which ports of the host stay.
 */
import type { NodeId } from '../../node/program.ts';
import type { HostPort, PodSpec } from '../pods/spec.ts';
import type { Field } from './field.ts';
import { ONE_NETWORK, type Project, type Service } from './project.ts';
import { type Keys, Section } from './section.ts';

const PORT: Keys = {
  short: 'target',
  read: 'target published host_ip protocol name',
  ignored: 'mode app_protocol',
};
const ATTACHMENT: Keys = {
  short: 'name',
  read: 'aliases ipv4_address',
  ignored: 'priority gw_priority driver_opts',
  refused: {
    'ipv6_address link_local_ips mac_address interface_name':
      'remove it, and let the services use host names',
  },
};
const NETWORK: Keys = {
  read: 'ipam',
  ignored: 'name external driver driver_opts internal attachable labels enable_ipv4 enable_ipv6',
};
const PORT_MAX = 65_535;
/** How many ports of a range are published: each costs a process. Services still reach each other on all ports. */
const PUBLISHED_PER_RANGE_MAX = 16;

/** The TCP ports that the file lists, by their number and by their name. */
export function listedPorts({ fields }: Service): Map<string, number> {
  return new Map([...fields.items('ports'), ...fields.items('expose')].flatMap(readPortItem));
}

/** The TCP ports that the file publishes at a given port of the host. */
export function publishedPorts({ ids, fields }: Service): Omit<HostPort, 'isAdvertised' | 'isNeeded'>[] {
  const ports = fields.items('ports').flatMap((item) => {
    const port = new Section([item], PORT);
    const short = /^(?:(.*):)?([^:]*):[^:]*$/.exec(port.need('target').text());
    const host = port.text('host_ip') ?? short?.at(1);
    const range = port.text('published') ?? short?.at(2) ?? '';
    if (!/^0?$|^\d+(-\d+)?$/.test(range) || range.split('-').some((number) => Number(number) > PORT_MAX))
      item.refuse(`expected a port of the host from 1 up to ${PORT_MAX}, got "${range}"`);
    const [first, last = first] = range.split('-').map(Number) as [number, number?];
    const inner = [...new Set(readPortItem(item).map(([, number]) => number))];
    // A range of the host for one port of the container gives a port to each replica.
    const targets =
      inner.length === 1
        ? ids.map((pod) => ({ pod, inner: inner[0] }))
        : inner.map((number) => ({ pod: ids[0], inner: number }));
    const loopback = /^127(\.\d+){3}$/.test(host ?? '') && host !== '127.0.0.1' ? host : undefined;
    // Without a port of the host, or with port 0, Docker picks a free one.
    const fixedCount = first === 0 ? 0 : last - first + 1;
    return targets
      .slice(0, fixedCount)
      .map((target, index) => ({ ...target, outer: first + index, loopback, place: item.place }));
  });
  return [...new Map(ports.map((port) => [`${port.loopback}:${port.outer}`, port])).values()];
}

function readPortItem(item: Field): [string, number][] {
  const port = new Section([item], PORT);
  const [range, suffix] = port
    .need('target')
    .match(/^(?:.*:)?(\d+(?:-\d+)?)(\/\w+|)$/, 'a port such as 80, "8080:80" or "7000-7005/tcp"');
  const [first, last = first] = range.split('-').map(Number) as [number, number?];
  if (first < 1 || last < first || last > PORT_MAX)
    item.refuse(`expected ports from 1 up to ${PORT_MAX}, got ${range}`);
  const protocol = port.text('protocol') ?? (suffix.slice(1) || 'tcp');
  if (!item.choice({ tcp: true, udp: false, sctp: false }, protocol.toLowerCase())) return [];
  const length = Math.min(last - first + 1, PUBLISHED_PER_RANGE_MAX);
  const numbered = Array.from({ length }, (_, index): [string, number] => [
    `${first + index}`,
    first + index,
  ]);
  const name = port.text('name');
  return name === undefined ? numbered : [[name, first], ...numbered];
}

export function readHostNames(
  id: NodeId,
  service: Service,
  project: Project,
): Pick<PodSpec, 'hostname' | 'aliases' | 'extraHosts'> {
  const { name, ids, fields } = service;
  const links = project.services
    .flatMap((other) => other.fields.texts('links'))
    .map((link) => link.split(':'));
  const aliases = [
    name,
    fields.text('container_name') ?? `${project.name}-${name}-${ids.indexOf(id) + 1}`,
    ...links.flatMap(([linked, ...alias]) => (linked === name ? alias : [])),
    ...readAttachments(service, project).flatMap(({ settings }) => settings.texts('aliases')),
  ];
  const extraHosts = fields.assignments('extra_hosts', /[=:]/).map(([host, address]) => {
    if (address === undefined) return fields.need('extra_hosts').refuse(`expected ${host}=address`);
    return `${host}:${address.replace(/^\[(.*)\]$/, '$1')}`;
  });
  return {
    hostname: fields.text('hostname'),
    aliases: [...new Set(aliases)].filter((alias) => alias !== id),
    extraHosts,
  };
}

/** The networks of a service: its settings in each, and the network's definition, if the file has one. */
export function readAttachments(
  { fields }: Service,
  project: Project,
): { settings: Section; network: Section | undefined }[] {
  const mode = fields.text('network_mode') ?? 'bridge';
  if (mode !== 'bridge' && mode !== 'default')
    fields.need('network_mode').refuse(`${mode} is not supported; ${ONE_NETWORK}`);
  const named = readNetworks(fields);
  const place = fields.get('networks');
  const isNeighbour = (other: Service): boolean =>
    [...readNetworks(other.fields)].some(([name]) => named.has(name));
  if (!project.services.every(isNeighbour)) place?.ignore('separate networks');
  return [...named].map(([name, layers]) => ({
    settings: new Section(layers, ATTACHMENT),
    network:
      name === 'default' && !project.defines('networks', name)
        ? undefined
        : project.definition('networks', name, NETWORK, place ?? fields),
  }));
}

function readNetworks(fields: Section): Map<string, Field[]> {
  const named = fields.named('networks');
  return named.size === 0 ? named.set('default', []) : named;
}
