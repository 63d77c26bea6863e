/** A file system in virtual time, for one test. */
import assert from 'node:assert/strict';
import { chunkReplication } from '../../../../checkers/replication/chunks.ts';
import { RemoteFiles } from '../../../../targets/dfs/remote.ts';
import { DEFAULTS } from '../../../../targets/dfs/settings.ts';
import target from '../../../../targets/dfs/target.ts';
import { StoryWorld } from '../../../support/targets/story-world.ts';

/** The chunk servers beside a lone master. */
export const SERVERS = ['n2', 'n3', 'n4', 'n5'];

/** Bytes in which no two blocks are equal. */
export function sample(length: number): Buffer {
  const words = new Int32Array(Math.ceil(length / 4)).map((_, at) => Math.imul(at + 1, 0x9e3779b1));
  return Buffer.from(words.buffer, 0, length);
}

/** The links between a node and the others, in both directions. */
export const between = (node: string, others: readonly string[]) =>
  others.flatMap((other) => [
    { from: node, to: other },
    { from: other, to: node },
  ]);

function toolsOf(world: StoryWorld) {
  const { cluster } = world;
  const at = (node: string) => new RemoteFiles((path, body) => cluster.call(node, path, body, 30_000));
  const files = at('n1');
  const answer = async (node: string, path: string, body = {}) => {
    const reply = await cluster.call(node, path, body, 30_000);
    assert.equal(reply.kind, 'answer', JSON.stringify(reply));
    return reply.body;
  };
  return {
    world,
    cluster,
    at,
    files,
    answer,
    content: async (path: string, node = 'n1') => Buffer.concat(await Array.fromAsync(at(node).get(path))),
    paths: async (path = '/') => (await files.list(path)).map((file) => file.path),
    /** The servers of the file's first chunk. */
    holders: async (path: string) => (await files.list(path))[0].chunks[0].servers,
    /** The sum of a field in the status of all chunk servers. */
    total: async (field: string, servers = SERVERS) => {
      const statuses = await Promise.all(servers.map((node) => answer(node, '_/status')));
      return statuses.reduce((sum, status) => sum + status[field], 0);
    },
    events: (node: string, event: string) =>
      cluster.entries(node).filter((entry) => JSON.stringify(entry).includes(`"${event}"`)),
    /** The virtual milliseconds that the work takes. */
    took: async (work: () => Promise<unknown>) => {
      const start = cluster.time.now();
      await work();
      return (cluster.time.now() - start) / 1e6;
    },
  };
}

export type Tools = ReturnType<typeof toolsOf>;

/** Makes a test with a cluster of its own. By default, that has a lone master and large chunks. */
export function story(
  tell: (tools: Tools) => Promise<void>,
  options = {},
  variant?: string,
): () => Promise<void> {
  return async () => {
    const subject = {
      ...target,
      options: { ...DEFAULTS, fullBytes: 2048, ...options },
      workloads: [...target.workloads, { checkers: [chunkReplication] }],
    };
    const world = await StoryWorld.up(subject, variant);
    await tell(toolsOf(world)).finally(() => world.stop());
  };
}
