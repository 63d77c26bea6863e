/**
 * The role of each service in a test: whether faults strike it, whether clients talk to it, and which names its ports
 * have. A compose file says none of this, so the options do, and the defaults follow what the file suggests.
 */
import type { NodeId } from '../../node/program.ts';
import type { PlacedRole } from '../roles.ts';
import type { Compose } from '../system.ts';
import { seemsToEnd, soundsLikeJob } from './jobs.ts';
import { listedPorts } from './network.ts';
import { type Service, notAmong } from './project.ts';
import { refuseAt } from './text-file.ts';

interface Roles {
  /** The services that may run during the test, because no other service waits for them to complete. */
  readonly lasting: readonly Service[];
  readonly nodes: readonly NodeId[];
  readonly entries: readonly NodeId[];
  readonly jobs: readonly NodeId[];
  /** One for each service that has nodes. */
  readonly roles: readonly PlacedRole[];
}

const numbersOf = (service: Service): number[] => [...listedPorts(service).values()];
const idsOf = (services: readonly Service[]): NodeId[] => services.flatMap(({ ids }) => ids);

export function rolesOf(services: readonly Service[], options: Compose): Roles {
  const awaited = services.flatMap(({ needs }) => needs.filter(({ until }) => until === 'completed'));
  const lasting = services.filter((one) => !awaited.some(({ service }) => service === one));
  const find = (option: string, name: string): readonly NodeId[] => {
    const refuse = refuseAt(`system.${option}`);
    const service =
      services.find((one) => one.name === name || one.ids.includes(name)) ??
      refuse(
        notAmong(
          'services',
          name,
          services.map((one) => one.name),
        ),
      );
    if (!lasting.includes(service))
      refuse(
        `${name} is a one-time job that another service waits for, so it cannot be a node; remove it from this list`,
      );
    return service.name === name ? service.ids : [name];
  };
  const given = (option: 'strike' | 'clients'): NodeId[] | undefined =>
    options[option] && [...new Set(options[option].flatMap((name) => find(option, name)))];
  const servers = lasting.filter(
    (one) => !seemsToEnd(one) || given('clients')?.some((id) => one.ids.includes(id)) === true,
  );
  const nodes = given('strike') ?? idsOf(servers.length > 0 ? servers : lasting);
  const entries =
    given('clients') ?? idsOf(defaultEntries(lasting, nodes, Object.values(options.ports ?? {}).at(0)));
  const ending = services.filter((one) => !lasting.includes(one) || seemsToEnd(one) || soundsLikeJob(one));
  const jobs = idsOf(ending).filter((id) => !nodes.includes(id) && !entries.includes(id));
  const { protocols = {} } = options;
  for (const name of Object.keys(protocols))
    if (
      !find('protocols', name).every((id) => nodes.includes(id)) ||
      !lasting.some((one) => one.name === name)
    )
      refuseAt('system.protocols')(`expected a service whose replicas are all in system.strike, got ${name}`);
  const roles = lasting
    .map(({ name, ids }) => ({
      name,
      nodes: ids.filter((id) => nodes.includes(id)),
      spec: Object.hasOwn(protocols, name) ? { protocol: protocols[name] } : {},
    }))
    .filter((role) => role.nodes.length > 0);
  return { lasting, nodes, entries, jobs, roles };
}

/** Guesses which services clients talk to. One client must work with all of them, so they need a common port. */
function defaultEntries(
  services: readonly Service[],
  nodes: readonly NodeId[],
  port: number | undefined,
): Service[] {
  const isStruck = ({ ids }: Service): boolean => ids.some((id) => nodes.includes(id));
  const signs: ((service: Service) => boolean)[] = [
    (service) => port !== undefined && numbersOf(service).includes(port),
    (service) => port !== undefined || numbersOf(service).length > 0,
    isStruck,
  ];
  const likely = signs.reduce((left, sign) => (left.some(sign) ? left.filter(sign) : left), [...services]);
  const inFront = likely.filter(
    (one) => !likely.some(({ needs }) => needs.some(({ service }) => service === one)),
  );
  const published = inFront.filter(({ fields }) => fields.items('ports').length > 0);
  const names = likely.map(({ name }) => name);
  return (
    [likely, inFront, published].find(areAlike) ??
    refuseAt('system.clients')(
      `the file does not show which of ${names.join(', ')} the clients talk to; ` +
        `name them, as in clients: ['${names[0]}']`,
    )
  );
}

/** Whether the services list a common port. Where none lists any, they must run the same image. */
function areAlike(services: readonly Service[]): boolean {
  const lists = services.map(numbersOf);
  if (lists.flat().length === 0)
    return new Set(services.map(({ fields }) => fields.text('image'))).size === 1;
  return lists[0].some((number) => lists.every((list) => list.includes(number)));
}

/**
 * The ports of a service by name. A name from the options applies if the service lists its number, or if clients talk
 * to the service. Ports that are both named and listed come first, because the program surely listens there.
 */
export function portsOf(
  service: Service,
  isEntry: boolean,
  names: Compose['ports'] = {},
): Map<string, number> {
  const listed = listedPorts(service);
  const own = Object.entries(names).filter(([, number]) => numbersOf(service).includes(number));
  const ports = new Map([...own, ...listed, ...(isEntry ? Object.entries(names) : own)]);
  if (isEntry && ports.size === 0)
    service.fields.refuse(
      'clients need a TCP port on this service; list one under expose, or name one in system.ports',
    );
  return ports;
}
