/**
 * The configuration of a real node, which runs as a process or in a container. It is one JSON text in one environment
 * variable: every runtime can set that, and no shell quoting is needed. The code checks it without a schema library,
 * because this file is part of every node's bundle.
 */
import { isJsonObject, type Json, type JsonObject } from '../base/json.ts';
import type { RarePaths } from './assertions.ts';
import type { NodeId } from './program.ts';

/** The environment variable with the `NodeConfig` as JSON. */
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
  /** The program receives this as `NodeContext.options`. */
  readonly options: JsonObject;
  /** Absent if the program takes no rare paths. */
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
  readonly host: string;
  readonly port: number;
}

/** Reads the configuration from the environment. Throws an Error that names the field and the expected value. */
export function readNodeConfig(environment: Readonly<Record<string, string | undefined>>): NodeConfig {
  const text = environment[NODE_CONFIG_VARIABLE];
  if (text === undefined)
    throw new Error(`${NODE_CONFIG_VARIABLE} is not set: a node needs its configuration there`);
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw new Error(`${NODE_CONFIG_VARIABLE} is not JSON: ${text.slice(0, 80)}`);
  }
  if (!isJsonObject(value)) throw new Error(`${NODE_CONFIG_VARIABLE}: expected an object`);
  const peers = objectField(value, 'peers');
  for (const id of Object.keys(peers)) parseAddress(peers[id], `peers.${id}`);
  return {
    id: textField(value, 'id'),
    peers: peers as Readonly<Record<NodeId, string>>,
    host: textField(value, 'host'),
    peerPort: portField(value, 'peerPort'),
    clientPort: portField(value, 'clientPort'),
    dataDirectory: textField(value, 'dataDirectory'),
    seed: textField(value, 'seed'),
    options: objectField(value, 'options'),
    exitWithParent: value['exitWithParent'] === true,
    ...('spares' in value ? { spares: namesField(value, 'spares') } : {}),
    ...('rarePaths' in value ? { rarePaths: objectField(value, 'rarePaths') as RarePaths } : {}),
    ...optionalText(value, 'hostsFile'),
    ...optionalText(value, 'troubleFile'),
  };
}

/** Parses `host:port`. Throws an Error that names the field. */
export function parseAddress(value: Json | undefined, field: string): Address {
  const match = typeof value === 'string' ? /^(.+):(\d+)$/.exec(value) : null;
  const port = Number(match?.[2]);
  if (match?.[1] === undefined || !isPort(port)) throw unfit(field, "'host:port'", value);
  return { host: match[1], port };
}

function textField(config: JsonObject, name: string): string {
  const value = config[name];
  if (typeof value !== 'string' || value === '') throw unfit(name, 'a text', value);
  return value;
}

function optionalText<Name extends string>(config: JsonObject, name: Name): { [Field in Name]?: string } {
  return name in config ? ({ [name]: textField(config, name) } as { [Field in Name]: string }) : {};
}

function objectField(config: JsonObject, name: string): JsonObject {
  const value = config[name];
  if (!isJsonObject(value)) throw unfit(name, 'an object', value);
  return value;
}

function namesField(config: JsonObject, name: string): NodeId[] {
  const value = config[name];
  const names = Array.isArray(value) ? (value as Json[]) : [null];
  if (!names.every((node) => typeof node === 'string')) throw unfit(name, 'a list of names', value);
  return names;
}

function portField(config: JsonObject, name: string): number {
  const value = config[name];
  if (!isPort(value)) throw unfit(name, 'a port from 1 to 65535', value);
  return value;
}

function isPort(value: unknown): value is number {
  return Number.isInteger(value) && Number(value) > 0 && Number(value) < 65_536;
}

function unfit(field: string, expected: string, value: Json | undefined): Error {
  const found = value === undefined ? 'nothing' : JSON.stringify(value);
  return new Error(`${NODE_CONFIG_VARIABLE}.${field}: expected ${expected}, found ${found}`);
}
