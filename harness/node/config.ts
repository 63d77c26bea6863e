/**
 * The configuration of a real node, which runs as a process or in a container. It is one JSON text in one environment
 * variable: every runtime can set that, and no shell quoting is needed.
 */
import { tryParseJson } from '../base/attempt.ts';
import { isJsonObject, type Json, type JsonObject } from '../base/json.ts';
import type { RarePaths } from './assertions.ts';
import type { NodeId } from './program.ts';
import { anyObject, matching, mismatch, nonEmptyText, object, optional, textList } from './schema.ts';

export const NODE_CONFIG_VARIABLE = 'SPLITBRAIN_NODE';

/** Exit code of a node whose port was taken (the errno of EADDRINUSE). The runtime can then choose other ports. */
export const EXIT_PORT_TAKEN = 98;

export interface NodeConfig {
  readonly id: NodeId;
  /** The address of each other node as seen from this one: `host:port`. The host is an IP address or a name. */
  readonly peers: Readonly<Record<NodeId, string>>;
  /** The nodes, this one included, that are not members of the cluster at first. Default: none. */
  readonly spares?: readonly NodeId[];
  /** The address that both ports listen on: `127.0.0.1`, or `0.0.0.0` in a container. */
  readonly host: string;
  readonly peerPort: number;
  readonly clientPort: number;
  /** The directory for this node's durable files. Created if necessary. */
  readonly dataDirectory: string;
  /** The seed of this node's random draws. The runtime gives each node a different one. */
  readonly seed: string;
  readonly options: JsonObject;
  readonly rarePaths?: RarePaths;
  /** Whether the node ends when its standard input closes, so that it never outlives a killed harness. */
  readonly exitWithParent?: boolean;
  /**
   * A file in the format of /etc/hosts, read again for each connection to find peers by name. Default: the system's
   * resolver.
   */
  readonly hostsFile?: string;
  /** The file with the node's fault state (fault-state.ts), if there is one. The node writes another file beside it. */
  readonly troubleFile?: string;
}

export interface Address {
  /** A host name or an IP address. */
  readonly host: string;
  /** A TCP port number. */
  readonly port: number;
}

const parsePort = matching<number>('a port from 1 to 65535', isPort);

const parseConfig = object<NodeConfig>({
  id: nonEmptyText,
  peers: matching('an object', isJsonObject),
  spares: optional(textList()),
  host: nonEmptyText,
  peerPort: parsePort,
  clientPort: parsePort,
  dataDirectory: nonEmptyText,
  seed: nonEmptyText,
  options: anyObject,
  rarePaths: optional(matching('an object', isJsonObject)),
  exitWithParent: (value) => value === true,
  hostsFile: optional(nonEmptyText),
  troubleFile: optional(nonEmptyText),
});

/** Reads the configuration from the environment. Throws an Error that names the field and the expected value. */
export function readNodeConfig(environment: Readonly<Record<string, string | undefined>>): NodeConfig {
  const text = environment[NODE_CONFIG_VARIABLE];
  if (text === undefined)
    throw new Error(`${NODE_CONFIG_VARIABLE} is not set: a node needs its configuration there`);
  const value = tryParseJson(text);
  if (value === undefined) throw new Error(`${NODE_CONFIG_VARIABLE} is not JSON: ${text.slice(0, 80)}`);
  const config = parseConfig(value, NODE_CONFIG_VARIABLE);
  for (const [id, address] of Object.entries(config.peers)) parseAddress(address, `peers.${id}`);
  return config;
}

export function parseAddress(value: Json | undefined, field: string): Address {
  const match = typeof value === 'string' ? /^(.+):(\d+)$/.exec(value) : null;
  const port = Number(match?.[2]);
  if (match?.[1] === undefined || !isPort(port))
    throw mismatch(`${NODE_CONFIG_VARIABLE}.${field}`, "'host:port'", value);
  return { host: match[1], port };
}

function isPort(value: unknown): value is number {
  return Number.isInteger(value) && Number(value) > 0 && Number(value) < 65_536;
}
