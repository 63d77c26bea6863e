/**
 * Decides which ports of the host a test publishes as the file has them. Drivers of Kafka, MongoDB or Redis Cluster
 * dial the addresses that a server advertises, such as localhost:9092. Such a port must lead to the test. The other
 * ports stay free, so that a test can run beside the user's own stack.
 *
 * A port *is advertised* if there is any sign that a program knows it. Most signs are weak: a web service may have its
 * own URL in a variable that no driver dials. So a port *is needed* only if the file clearly announces it. A test goes
 * on without any other port that is taken, and reports a driver that dials that port (pods/host-ports.ts).
 */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { attempt, tryReadFile } from '../../base/attempt.ts';
import { isFile } from '../pods/copy.ts';
import { namesOf } from '../pods/holder.ts';
import { HOST_NAME } from '../pods/host-ports.ts';
import type { HostPort, PodSpec } from '../pods/spec.ts';
import { publishedPorts } from './network.ts';
import type { Service } from './project.ts';

/** Words of settings that tell clients or peers an address. */
const ANNOUNCES = /advert|announc|broadcast|initiate|rs\.add|\bhost["']?\s*:\s*["']|cluster (create|meet)/i;
const THIS_MACHINE = String.raw`(?:localhost|127(?:\.\d+){3}|::1|host\.docker\.internal)`;
/** An announced address without a port. */
const ANNOUNCED_HOST = new RegExp(
  String.raw`(?:advert|announc|broadcast)\S*?[\s=:"']+(?:${THIS_MACHINE}|\d+(?:\.\d+){3})(?![\w.:])`,
  'i',
);
/** A value that is only a name of this machine. */
const BARE_HOST = new RegExp(`(?:^|=)${THIS_MACHINE}$`, 'i');
const ADDRESS = /((?<![\w.-])[\w.-]+|\[::1\]):(\d+)\b/g;
/** Kafka's images advertise this port on localhost, unless the file says otherwise. */
const KAFKA_PORT = 9092;
const FILE_BYTES_MAX = 2 ** 17;
const FILES_MAX = 50;

/** Tells each pod the ports of the host that the file publishes. */
export function withHostPorts(services: readonly Service[], pods: readonly PodSpec[]): PodSpec[] {
  const settings = new Map(pods.map((pod) => [pod.id, listSettings(pod)]));
  const hostPorts = classifyHostPorts(services, pods, settings);
  const usesHostName = [...settings.values()].flat().some((text) => text.includes(HOST_NAME));
  return pods.map((pod) => {
    const { extraHosts = [] } = pod;
    // Only some engines know this name by themselves.
    const lacksName = usesHostName && !extraHosts.some((entry) => entry.startsWith(`${HOST_NAME}:`));
    return {
      ...pod,
      hostPorts,
      extraHosts: lacksName ? [...extraHosts, `${HOST_NAME}:host-gateway`] : extraHosts,
    };
  });
}

function classifyHostPorts(
  services: readonly Service[],
  pods: readonly PodSpec[],
  settings: ReadonlyMap<string, string[]>,
): HostPort[] {
  const podNames = new Set(pods.flatMap(namesOf));
  const allSettings = [...settings.values()].flat();
  const externallyNamedPorts = allSettings.flatMap((text) =>
    [...text.matchAll(ADDRESS)].flatMap(([, host, port]) =>
      podNames.has(host) || (host === '0.0.0.0' && !ANNOUNCES.test(text)) ? [] : Number(port),
    ),
  );
  const announcements = allSettings.filter((text) => ANNOUNCES.test(text));
  // People map the names of services to this machine, so that their drivers can follow them.
  const localNames = new Set([
    'localhost',
    ...readSmallFile('/etc/hosts').replaceAll(/#.*/g, '').split(/\s+/),
  ]);
  return services.flatMap((service) => {
    const given = service.fields.get('x-splitbrain-advertised')?.items();
    const ports = publishedPorts(service);
    for (const item of given ?? [])
      if (!ports.some(({ outer }) => outer === item.integer()))
        item.refuse('expected a port of the host that this service publishes under ports');
    const names = pods.filter(({ id }) => service.ids.includes(id)).flatMap(namesOf);
    const serviceSettings = settings.get(service.ids[0]) ?? [];
    const announcesHost = serviceSettings.some((text) => ANNOUNCED_HOST.test(text));
    const knowsHost =
      announcesHost ||
      serviceSettings.some((text) => BARE_HOST.test(text)) ||
      names.some((name) => localNames.has(name));
    const isLikely = ({ outer, inner }: (typeof ports)[number]): boolean =>
      knowsHost ||
      externallyNamedPorts.includes(outer) ||
      (outer !== inner && hasNumber(serviceSettings, outer)) ||
      (outer === KAFKA_PORT && !serviceSettings.some((text) => ANNOUNCES.test(text)));
    return ports.map((port) => {
      const isAdvertised = given?.some((item) => item.integer() === port.outer) ?? isLikely(port);
      if (!isAdvertised)
        service.fields.need('ports').ignore('published host ports that no service advertises');
      const isCertain =
        given !== undefined ||
        announcesHost ||
        port.outer === KAFKA_PORT ||
        hasNumber(announcements, port.outer);
      return { ...port, isAdvertised, isNeeded: isAdvertised && isCertain };
    });
  });
}

function hasNumber(texts: readonly string[], number: number): boolean {
  return texts.some((text) => new RegExp(`(?<![\\w.])${number}(?![\\w.])`).test(text));
}

/**
 * The texts from which a program may learn its address. Health checks and files often name localhost for other
 * reasons, so only lines count that announce something or name the host.
 */
function listSettings(pod: PodSpec): string[] {
  const { env = {}, entrypoint = [], args = [], healthcheck, files = {} } = pod.container(new Map());
  const mounted = (pod.mounts ?? []).flatMap((mount) => ('source' in mount ? listFiles(mount.source) : []));
  const lines = [
    ...(healthcheck?.test ?? []),
    ...Object.values(files).map(String),
    ...mounted.map(readSmallFile),
  ]
    .flatMap((text) => text.split('\n'))
    .filter((line) => (ANNOUNCES.test(line) || line.includes(HOST_NAME)) && !/^\s*(#|\/\/)/.test(line));
  // An option and its value belong together.
  const options = [...entrypoint, ...args].join(' ').split(/\s+(?=--)/);
  return [
    ...Object.entries(env).map((pair) => pair.join('=')),
    ...options,
    ...lines.map((line) => line.trim()),
  ];
}

/** The path itself, or the first files directly in it. */
function listFiles(path: string): string[] {
  const names = attempt(() => readdirSync(path).sort());
  return names?.slice(0, FILES_MAX).map((name) => join(path, name)) ?? [path];
}

/** Empty for a file that is large or unreadable. */
function readSmallFile(file: string): string {
  return attempt(() => isFile(file) && statSync(file).size <= FILE_BYTES_MAX) ? tryReadFile(file) : '';
}
