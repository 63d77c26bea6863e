/** What the programs of an application are told: their own addresses and directories, and the services. */
import { hostAndPort } from '../../cluster/access.ts';
import type { NodeId } from '../../node/program.ts';
import { CREDENTIALS } from '../../databases/credentials.ts';
import { findKind } from '../service-kinds.ts';
import type { Place, Placement, Role } from '../system.ts';
import { INSTANCE_PORT } from './instance-protocol.ts';

/** The address at which an instance reaches a service in `uses`. */
export interface UsedService {
  /** The URL for a driver, such as `postgres://…`. If the service is not a database, the URL is `http://…`. */
  readonly url: string;
  /** The service's URL with the full name of its scheme. SQLAlchemy needs `postgresql://`, not `postgres://`. */
  readonly standardUrl: string;
  /** The host of the service's first node. */
  readonly host: string;
  /** The first port of the service's first node. */
  readonly port: number;
  /** The address of each node as `host:port`. Use this list if the service has several nodes. */
  readonly addresses: readonly string[];
}

interface OwnPlace {
  /** The instance's name, such as `app-1`. */
  readonly id: NodeId;
  /** The address on which your server must listen. */
  readonly host: string;
  /** The port on which your server must listen. Clients refer to this port by the name `http`. */
  readonly port: number;
}

interface Directories {
  /** A directory of the instance's own. It is empty at first, and survives kills. */
  readonly data: string;
  /** The directory with the application's `files`. */
  readonly config: string;
}

/** The argument of an application's `env` and `args`, with the addresses of the instance and of its services. */
export type InstancePlace<Names extends string = string> = Readonly<Record<Names, UsedService>> &
  OwnPlace &
  Omit<Directories, Names>;

/** The protocol of each service, by its name. */
export type Wires = Readonly<Record<string, Role['protocol']>>;

export function describePlace({ id, listen, data, config, roles }: Placement): Place {
  const addresses = Object.entries(roles).map(
    ([name, nodes]) => [name, nodes.map(({ reach }) => Object.values(reach)[0])] as const,
  );
  const logins = addresses.flatMap(([name, [first]]) => {
    const login = CREDENTIALS.get(first);
    return login === undefined ? [] : [[name, login] as const];
  });
  const place = {
    id,
    ...hostAndPort(listen[INSTANCE_PORT]),
    data,
    config,
    roles: Object.fromEntries(addresses),
  };
  return logins.length === 0 ? place : { ...place, credentials: Object.fromEntries(logins) };
}

export function describeService(
  addresses: readonly string[],
  wire = 'bytes',
  login = CREDENTIALS.get(addresses[0]),
): UsedService {
  const [first] = addresses;
  const kind = findKind({ wire });
  const url = kind.toUrl(first, login);
  return { url, standardUrl: kind.toStandardUrl?.(first, login) ?? url, ...hostAndPort(first), addresses };
}

/** Replaces `roles` by the services. One that is named `data` or `config` hides that directory. */
export function withServices({ roles, credentials, ...own }: Place, wires: Wires): InstancePlace {
  const services = Object.entries(wires).map(
    ([name, wire]) => [name, describeService(roles[name], wire, credentials?.[name])] as const,
  );
  return { ...own, ...Object.fromEntries(services) } as unknown as InstancePlace;
}
