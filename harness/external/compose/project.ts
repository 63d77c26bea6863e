/**
 * The services of a compose file that take part in a test, and the order in which they start. A service of an inactive
 * profile is not looked at, so a profile can set aside what splitbrain does not support.
 */
import { basename, dirname, join } from 'node:path';
import { didYouMean } from '../../base/errors.ts';
import { LIMITS } from '../../base/limits.ts';
import type { NodeId } from '../../node/program.ts';
import { isFile } from '../pods/copy.ts';
import type { Compose } from '../system.ts';
import { type Context, type Field, inForce, readFields } from './field.ts';
import { listComposeFiles } from './files.ts';
import { type Keys, Section } from './section.ts';
import { refuseAt } from './text-file.ts';
import { type Variables, readVariables } from './variables.ts';

const FILE: Keys = {
  read: 'name services volumes networks secrets configs',
  ignored: 'version models',
  refused: { include: 'use extends, or merge the files with `docker compose config`' },
};

export const ONE_NETWORK =
  'remove it: to inject faults, splitbrain puts all services on one network, where they find each other by name';

const SERVICE: Keys = {
  read: `image build command entrypoint environment env_file ports expose volumes tmpfs secrets configs depends_on
    healthcheck restart hostname container_name links networks extra_hosts profiles extends scale deploy user group_add
    working_dir init read_only mem_limit cpus pids_limit shm_size ulimits sysctls cap_add cap_drop security_opt
    tty stdin_open network_mode pre_start pull_policy`,
  ignored: `labels label_file annotations logging attach develop pull_refresh_after platform
    stop_signal stop_grace_period pre_stop mem_reservation mem_swappiness memswap_limit cpu_shares oom_score_adj`,
  refused: {
    'mac_address domainname dns dns_opt dns_search external_links': ONE_NETWORK,
    privileged: 'list the required capabilities in cap_add',
    volumes_from: 'mount a named volume in both services',
    post_start: 'use system.setup, or a service that runs once',
    'cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period cpu_rt_runtime cpuset': 'use cpus',
    [`pid ipc uts userns_mode cgroup cgroup_parent devices device_cgroup_rules gpus runtime isolation blkio_config
      storage_opt oom_kill_disable credential_spec use_api_socket provider models`]:
      'remove it, or give the service a profile to exclude it from the test',
  },
};

const DEPLOY: Keys = {
  read: 'replicas resources restart_policy',
  ignored: 'mode labels placement endpoint_mode update_config rollback_config',
};

const DEPENDENCY: Keys = { short: 'name', read: 'condition required', ignored: 'restart' };

const CONDITIONS = {
  service_started: 'started',
  service_healthy: 'healthy',
  service_completed_successfully: 'completed',
} as const;

type Resource = 'volumes' | 'networks' | 'secrets' | 'configs';

interface Dependency {
  readonly service: Service;
  readonly until: (typeof CONDITIONS)[keyof typeof CONDITIONS];
}

export interface Service {
  readonly name: string;
  /** One for each replica: `db`, or `db-1` and `db-2`. */
  readonly ids: readonly NodeId[];
  readonly fields: Section;
  readonly deploy: Section;
  readonly needs: readonly Dependency[];
}

export class Project {
  readonly name: string;
  readonly variables: Variables;
  /** The names that the files have looked up so far, unless the target sets them. */
  readonly readVariables = new Set<string>();
  /** In the order of the file. */
  readonly services: readonly Service[];
  readonly #context: Context;
  readonly #top: Section;
  /** The layers of each service: one field for each file that defines it, and for each service that it extends. */
  readonly #declared: ReadonlyMap<string, readonly Field[]>;
  readonly #active: ReadonlySet<string>;
  readonly #extendedFiles = new Map<string, Field>();
  readonly #services = new Map<string, Service>();

  constructor(file: string, options: Compose) {
    const refuse = refuseAt('system.file');
    const values = new Map(Object.entries({ ...process.env, ...options.env }));
    const warnings = new Set<string>();
    this.variables = {
      get: (name) => {
        if (!Object.hasOwn(options.env ?? {}, name)) this.readVariables.add(name);
        return values.get(name);
      },
      missed: (name) => warnings.add(`${file}: the variable ${name} is not set, and counts as empty`),
    };
    this.#context = { variables: this.variables, warnings, ignored: new Set() };
    const dotEnv = join(dirname(file), '.env');
    for (const [name, value] of isFile(dotEnv) ? readVariables(dotEnv, this.variables, refuse) : [])
      if (!values.has(name)) values.set(name, value);
    const roots = listComposeFiles(file, this.#context).map((path) =>
      readFields(path, dirname(file), this.#context, refuse),
    );
    this.#top = new Section(roots, FILE);
    const folder = basename(dirname(file))
      .toLowerCase()
      .replaceAll(/[^\w-]/g, '');
    this.name = values.get('COMPOSE_PROJECT_NAME') ?? this.#top.text('name') ?? folder;
    values.set('COMPOSE_PROJECT_NAME', this.name);
    // Refuses a missing field, and a list in place of the map.
    const servicesField = this.#top.need('services');
    servicesField.entries();
    const names = [...this.#top.named('services').keys()].filter((name) => !name.startsWith('x-'));
    this.#declared = new Map(names.map((name) => [name, this.#collectLayers(name, roots)]));
    this.#active = this.#findActiveNames(options);
    this.services = [...this.#active]
      .map((name) => this.#resolveService(name, []))
      .filter(({ ids }) => ids.length > 0);
    if (this.services.length === 0)
      servicesField.refuse(
        'the compose file has no active service; add a service, or enable a profile in system.profiles',
      );
  }

  /** Complete once all fields have been read. */
  get warnings(): string[] {
    const { warnings, ignored } = this.#context;
    const names = [...ignored].sort().join(', ');
    if (names === '') return [...warnings];
    return [...warnings, `splitbrain ignores these settings of the compose file: ${names}`];
  }

  defines(kind: Resource, name: string): boolean {
    return this.#top.named(kind).has(name);
  }

  /** Finds and checks a top-level definition. If it is missing, the error points to `user`, which refers to it. */
  definition(kind: Resource, name: string, keys: Keys, user: Field | Section): Section {
    const defined = this.#top.named(kind);
    return new Section(defined.get(name) ?? user.refuse(notAmong(kind, name, [...defined.keys()])), keys);
  }

  #collectLayers(service: string, roots: readonly Field[]): Field[] {
    const layers = roots.flatMap((root) => {
      const field = root.entry('services')?.entry(service);
      return field === undefined ? [] : this.#prependBases([field], root);
    });
    return inForce(layers);
  }

  /** Prepends the services that the first layer extends. */
  #prependBases(layers: readonly Field[], root: Field): readonly Field[] {
    const field = layers[0].entry('extends');
    if (field === undefined) return layers;
    const link = new Section([field], { read: 'service file', short: 'service' });
    const file = link.get('file')?.localPath();
    const baseRoot =
      file === undefined
        ? root
        : this.#extendedFiles.getOrInsertComputed(file, () =>
            readFields(file, dirname(file), this.#context, field.refuse),
          );
    const name = link.need('service').text();
    const services = baseRoot.entry('services');
    const base =
      services?.entry(name) ??
      field.refuse(notAmong('services', name, services?.entries().map(([key]) => key) ?? []));
    if (layers.some(({ place }) => place === base.place))
      field.refuse('the service extends itself; break the cycle');
    return this.#prependBases([base, ...layers], baseRoot);
  }

  #findActiveNames({ profiles, strike = [], clients = [] }: Compose): Set<string> {
    const readProfiles = (layers: readonly Field[]): string[] =>
      inForce(layers.flatMap((layer) => layer.entry('profiles') ?? [])).flatMap((field) =>
        field.items().map((item) => item.text()),
      );
    const known = [...new Set([...this.#declared.values()].flatMap(readProfiles))];
    for (const name of profiles ?? [])
      if (name !== '*' && !known.includes(name))
        refuseAt('system.profiles')(notAmong('profiles', name, known));
    const wanted = profiles ?? this.variables.get('COMPOSE_PROFILES')?.split(/\s*,\s*/) ?? [];
    const isWanted = (serviceProfiles: string[]): boolean =>
      serviceProfiles.length === 0 ||
      wanted.some((profile) => profile === '*' || serviceProfiles.includes(profile));
    // As on Compose's command line, a service that the user names is active whatever its profiles are.
    const named = [...strike, ...clients];
    const active = [...this.#declared].filter(
      ([name, layers]) => named.includes(name) || isWanted(readProfiles(layers)),
    );
    return new Set(active.map(([name]) => name));
  }

  /** @param waiting the chain of services that depend on this one, the outermost first */
  #resolveService(name: string, waiting: readonly string[]): Service {
    const known = this.#services.get(name);
    if (known !== undefined) return known;
    const fields = new Section(this.#declared.get(name) ?? [], SERVICE);
    if (!/^[A-Za-z\d][\w.-]*$/.test(name))
      fields.refuse(
        'expected a name of letters, digits, ".", "_" and "-" that begins with a letter or a digit',
      );
    const deploy = fields.section('deploy', DEPLOY);
    const ids = nameReplicas(name, fields.get('scale') ?? deploy.get('replicas'));
    const taken = ids.find((id) => id !== name && this.#active.has(id));
    if (taken !== undefined)
      fields.refuse(`its replica ${taken} has the name of another service; rename one`);
    const service = { name, ids, fields, deploy, needs: this.#readDependencies(fields, [...waiting, name]) };
    this.#services.set(name, service);
    return service;
  }

  #readDependencies(fields: Section, waiting: readonly string[]): Dependency[] {
    const find = (name: string, place: Field | Section): Service => {
      if (!this.#declared.has(name)) place.refuse(notAmong('services', name, [...this.#declared.keys()]));
      if (!this.#active.has(name))
        place.refuse(`the profile of ${name} is not active; add it to system.profiles`);
      if (waiting.includes(name)) {
        const cycle = [...waiting.slice(waiting.indexOf(name)), name];
        place.refuse(`services wait for each other (${cycle.join(' → ')}); break the cycle`);
      }
      return this.#resolveService(name, waiting);
    };
    const linked = fields.items('links').map((link) => find(link.text().split(':')[0], link));
    const awaited = [...fields.named('depends_on')]
      .map(([name, layers]) => [name, readDependency(layers)] as const)
      .filter(([name, settings]) => this.#active.has(name) || settings.get('required')?.flag() !== false)
      .map(([name, settings]) => ({
        service: find(name, settings),
        until: settings.get('condition')?.choice(CONDITIONS) ?? 'started',
      }));
    return [...linked.map((service) => ({ service, until: 'started' as const })), ...awaited];
  }
}

/** In the list form of `depends_on`, a name stands for the default settings, so it replaces the earlier layers. */
function readDependency(layers: readonly Field[]): Section {
  const listed = layers.findLastIndex(({ form }) => form === 'a string');
  return new Section(layers.slice(Math.max(listed, 0)), DEPENDENCY);
}

function nameReplicas(name: string, replicas: Field | undefined): NodeId[] {
  const count = replicas?.integer() ?? 1;
  if (count < 0 || count > LIMITS.replicas.most)
    replicas?.refuse(`expected 0 to ${LIMITS.replicas.words}, got ${count}`);
  return count === 1 ? [name] : Array.from({ length: count }, (_, index) => `${name}-${index + 1}`);
}

export function notAmong(kind: string, name: string, known: readonly string[]): string {
  const all = known.join(', ') || 'none';
  return `"${name}" is not among the ${kind} of the file${didYouMean(name, known)}; the file defines ${all}`;
}
