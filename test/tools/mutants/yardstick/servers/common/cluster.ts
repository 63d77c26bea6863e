/** This node's place in its cluster, from the environment. A node's id is its index in `PEERS`. */

function readVariable(name: string): string {
  const value = process.env[name];
  if (value === undefined) throw new Error(`set the environment variable ${name}`);
  return value;
}

function parseAddress(text: string): { host: string; port: number } {
  const colon = text.lastIndexOf(':');
  return { host: text.slice(0, colon), port: Number(text.slice(colon + 1)) };
}

export const SELF = Number(readVariable('NODE_ID'));
export const DATA_DIRECTORY = readVariable('DATA_DIRECTORY');
export const CLIENT_ADDRESS = parseAddress(readVariable('CLIENT_ADDRESS'));
export const PEER_ADDRESS = parseAddress(readVariable('PEER_ADDRESS'));
export const NODES = readVariable('PEERS').split(',').map(parseAddress);

export const OTHERS = [...NODES.keys()].filter((node) => node !== SELF);
export const MAJORITY = Math.floor(NODES.length / 2) + 1;

/** The highest number that a majority has reached, given a number for each node. */
export function reachedByMajority(numbers: readonly number[]): number {
  return numbers.toSorted((a, b) => b - a)[MAJORITY - 1];
}
