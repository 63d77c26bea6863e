/**
 * Decides which of a compose file's host ports a test publishes under the same number. Drivers of Kafka, MongoDB or
 * Redis Cluster dial the addresses that a server advertises, such as localhost:9092, so such a port must lead to the
 * test. The other ports stay free, so that a test can run beside the user's own stack.
 *
 * The file does not say what a server advertises, so this is a guess from the services' settings. Any sign makes a port
 * *advertised*, but only a clear sign makes it *needed*. If a port is taken and not needed, the test goes on without
 * it, and reports a driver that dials it (pods/host-ports.ts).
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
/** An announced address without a port, such as `--cluster-announce-ip 127.0.0.1`. */
const ANNOUNCED_HOST = new RegExp(
  String.raw`(?:advert|announc|broadcast)\S*?[\s=:"']+(?:${THIS_MACHINE}|\d+(?:\.\d+){3})(?![\w.:])`,
  'i',
);
/** A value that is only a name of this machine, such as `HOST=localhost`. */
const BARE_HOST = new RegExp(`(?:^|=)${THIS_MACHINE}$`, 'i');
const COMMENT = /^\s*(#|\/\/)/;
const ADDRESS = /((?<![\w.-])[\w.-]+|\[::1\]):(\d+)\b/g;
/** Kafka's images advertise this port on localhost, unless the file says otherwise. */
const KAFKA_PORT = 9092;
const FILE_BYTES_MAX = 2 ** 17;
const FILES_MAX = 50;

type PortUse = Pick<HostPort, 'isAdvertised' | 'isNeeded'>;

/** Tells each pod the ports of the host that the file publishes. */
export function withHostPorts(services: readonly Service[], pods: readonly PodSpec[]): PodSpec[] {
  const settings = new Map(pods.map((pod) => [pod.id, listSettings(pod)]));
  const hostPorts = classifyHostPorts(services, pods, settings);
  const usesHostName = [...settings.values()].flat().some((text) => text.includes(HOST_NAME));
  return pods.map((pod) => {
    const { extraHosts = [] } = pod;
    // Only some engines know this name by themselves.
    const lacksName = usesHostName && !extraHosts.some((entry) => entry.startsWith(`${HOST_NAME}:`));
    const addedHosts = lacksName ? [`${HOST_NAME}:host-gateway`] : [];
    return { ...pod, hostPorts, extraHosts: [...extraHosts, ...addedHosts] };
  });
}

function classifyHostPorts(
  services: readonly Service[],
  pods: readonly PodSpec[],
  settings: ReadonlyMap<string, string[]>,
): HostPort[] {
  const allSettings = [...settings.values()].flat();
  const podNames = new Set(pods.flatMap(namesOf));
  const outsidePorts = allSettings.flatMap((text) => listOutsidePorts(text, podNames));
  const announcements = allSettings.filter((text) => ANNOUNCES.test(text));
  // People map the names of services to this machine, so that their drivers can dial those names.
  const etcHosts = readSmallFile('/etc/hosts').replaceAll(/#.*/g, '');
  const localNames = new Set(['localhost', ...etcHosts.split(/\s+/)]);

  function guess(service: Service, { outer, inner }: Pick<HostPort, 'outer' | 'inner'>): PortUse {
    const texts = settings.get(service.ids[0]) ?? [];
    const names = pods.filter(({ id }) => service.ids.includes(id)).flatMap(namesOf);
    // A server that announces only a host adds one of its own ports, so each of them counts.
    if (texts.some((text) => ANNOUNCED_HOST.test(text))) return { isAdvertised: true, isNeeded: true };
    const knowsHost =
      texts.some((text) => BARE_HOST.test(text)) || names.some((name) => localNames.has(name));
    const knowsPort = outsidePorts.includes(outer) || (outer !== inner && hasNumber(texts, outer));
    const usesKafkaDefault = outer === KAFKA_PORT && !texts.some((text) => ANNOUNCES.test(text));
    const isAdvertised = knowsHost || knowsPort || usesKafkaDefault;
    // Those signs are weak: a web service may have its own URL in a variable that no driver dials.
    const hasClearSign = outer === KAFKA_PORT || hasNumber(announcements, outer);
    return { isAdvertised, isNeeded: isAdvertised && hasClearSign };
  }

  return services.flatMap((service) => {
    // The user's list replaces the guess.
    const listed = service.fields.get('x-splitbrain-advertised')?.items();
    const ports = publishedPorts(service);
    for (const item of listed ?? [])
      if (!ports.some(({ outer }) => outer === item.integer()))
        item.refuse('expected a port of the host that this service publishes under ports');
    return ports.map((port) => {
      const isListed = listed?.some((item) => item.integer() === port.outer) === true;
      const use =
        listed === undefined ? guess(service, port) : { isAdvertised: isListed, isNeeded: isListed };
      if (!use.isAdvertised)
        service.fields.need('ports').ignore('published host ports that no service advertises');
      return { ...port, ...use };
    });
  });
}

/** The ports of each `host:port` in the text that neither leads to a pod nor only says where to listen. */
function listOutsidePorts(text: string, podNames: ReadonlySet<string>): number[] {
  return [...text.matchAll(ADDRESS)].flatMap(([, host, port]) => {
    const isListenAddress = host === '0.0.0.0' && !ANNOUNCES.test(text);
    return podNames.has(host) || isListenAddress ? [] : Number(port);
  });
}

function hasNumber(texts: readonly string[], number: number): boolean {
  return texts.some((text) => new RegExp(`(?<![\\w.])${number}(?![\\w.])`).test(text));
}

/**
 * The texts from which a program may learn its address. Health checks and files often name localhost for other
 * reasons, so only those of their lines count that announce something or contain `HOST_NAME`.
 */
function listSettings(pod: PodSpec): string[] {
  const { env = {}, entrypoint = [], args = [], healthcheck, files = {} } = pod.container(new Map());
  const mounted = (pod.mounts ?? []).flatMap((mount) => ('source' in mount ? listFiles(mount.source) : []));
  const fileTexts = [...Object.values(files).map(String), ...mounted.map(readSmallFile)];
  const lines = [...(healthcheck?.test ?? []), ...fileTexts]
    .flatMap((text) => text.split('\n'))
    .filter((line) => (ANNOUNCES.test(line) || line.includes(HOST_NAME)) && !COMMENT.test(line));
  // Each option stays in one text with its value, because the patterns must match both.
  const options = [...entrypoint, ...args].join(' ').split(/\s+(?=--)/);
  const variables = Object.entries(env).map((pair) => pair.join('='));
  return [...variables, ...options, ...lines.map((line) => line.trim())];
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
