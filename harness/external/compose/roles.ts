/**
 * The role of each service in a test: whether faults affect it, whether clients talk to it, and which names its ports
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

const listPortNumbers = (service: Service): number[] => [...listedPorts(service).values()];
const listIds = (services: readonly Service[]): NodeId[] => services.flatMap(({ ids }) => ids);

export function assignRoles(services: readonly Service[], options: Compose): Roles {
  const awaited = services.flatMap(({ needs }) => needs.filter(({ until }) => until === 'completed'));
  const lasting = services.filter((candidate) => !awaited.some(({ service }) => service === candidate));
  const find = (option: string, name: string): readonly NodeId[] => {
    const refuse = refuseAt(`system.${option}`);
    const service =
      services.find((candidate) => candidate.name === name || candidate.ids.includes(name)) ??
      refuse(
        notAmong(
          'services',
          name,
          services.map((candidate) => candidate.name),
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
    (candidate) =>
      !seemsToEnd(candidate) || given('clients')?.some((id) => candidate.ids.includes(id)) === true,
  );
  const nodes = given('strike') ?? listIds(servers.length > 0 ? servers : lasting);
  const entries =
    given('clients') ?? listIds(defaultEntries(lasting, nodes, Object.values(options.ports ?? {}).at(0)));
  const ending = services.filter(
    (candidate) => !lasting.includes(candidate) || seemsToEnd(candidate) || soundsLikeJob(candidate),
  );
  const jobs = listIds(ending).filter((id) => !nodes.includes(id) && !entries.includes(id));
  const { protocols = {} } = options;
  for (const name of Object.keys(protocols))
    if (
      !find('protocols', name).every((id) => nodes.includes(id)) ||
      !lasting.some((candidate) => candidate.name === name)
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
  const hasNodes = ({ ids }: Service): boolean => ids.some((id) => nodes.includes(id));
  const clues: ((service: Service) => boolean)[] = [
    (service) => port !== undefined && listPortNumbers(service).includes(port),
    (service) => port !== undefined || listPortNumbers(service).length > 0,
    hasNodes,
  ];
  // Each clue narrows the candidates, unless it would rule out all of them.
  const likely = clues.reduce((left, clue) => (left.some(clue) ? left.filter(clue) : left), [...services]);
  // A service on which no other candidate depends is probably in front of the others.
  const inFront = likely.filter(
    (candidate) => !likely.some(({ needs }) => needs.some(({ service }) => service === candidate)),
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
  const lists = services.map(listPortNumbers);
  if (lists.flat().length === 0)
    return new Set(services.map(({ fields }) => fields.text('image'))).size === 1;
  return lists[0].some((number) => lists.every((list) => list.includes(number)));
}

/**
 * The ports of a service by name. A name from the options applies if the service lists its number, or if clients talk
 * to the service. Ports that are both named and listed come first, because the program surely listens there.
 */
export function namePorts(
  service: Service,
  isEntry: boolean,
  names: Compose['ports'] = {},
): Map<string, number> {
  const listed = listedPorts(service);
  const namedAndListed = Object.entries(names).filter(([, number]) =>
    listPortNumbers(service).includes(number),
  );
  const ports = new Map([
    ...namedAndListed,
    ...listed,
    ...(isEntry ? Object.entries(names) : namedAndListed),
  ]);
  if (isEntry && ports.size === 0)
    service.fields.refuse(
      'clients need a TCP port on this service; list one under expose, or name one in system.ports',
    );
  return ports;
}
