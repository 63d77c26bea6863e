/** Redis, as the harness sees it. */
import type { Catalog } from '../../cluster/application.ts';
import { formatUrl } from '../credentials.ts';
import type { DatabaseKind, ServerKind } from '../database.ts';
import { loadRedis, withRedis } from './client.ts';
import { REDIS_PROJECT } from './project.ts';
import { createRedisReaders } from './reader.ts';
import { SIMULATION } from './simulation.ts';

/** An entry of the response to COMMAND. Redis 6 has added the categories, and Redis 7 the subcommands. */
type Command = [string, number, string[], number, number, number, string[]?, unknown?, unknown?, Command[]?];

export const REDIS: DatabaseKind & { readonly simulation: ServerKind } = {
  toUrl: (address, login) => formatUrl('redis', address, { user: login?.user, password: login?.password }),
  loadDriver: loadRedis,
  readCatalog: async (address, timeoutMs) =>
    classify((await withRedis(address, timeoutMs, (client) => client.call('COMMAND'))) as Command[]),
  async explainVolatility(address, timeoutMs) {
    const info = await withRedis(address, timeoutMs, (client) => client.info('persistence')).catch(() => '');
    if (!info.includes('aof_enabled:0')) return undefined;
    const remedy = "add .withCommand(['redis-server', '--appendonly', 'yes'])";
    return `and without \`appendonly\` Redis loses writes in a kill; ${remedy}`;
  },
  createReaders: createRedisReaders,
  openLog: async (service) => (await import('./log.ts')).openRedisLog(service),
  project: REDIS_PROJECT,
  simulation: SIMULATION,
};

/** A script, or PUBLISH, has neither flag. */
function classify(commands: readonly Command[]): Catalog {
  const withSubcommands = commands.flatMap((command) => [command, ...(command[9] ?? [])]);
  const list = (...marks: string[]): string[] =>
    withSubcommands.flatMap(({ 0: name, 2: flags, 6: categories = [] }) =>
      [...flags, ...categories].some((mark) => marks.includes(mark)) ? name.toLowerCase() : [],
    );
  return { reads: list('readonly', '@connection', '@admin'), writes: list('write') };
}
