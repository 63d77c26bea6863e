/** The clients of Redis and Valkey take each option as a word of its own, and only before the command. */
import type { Call, ChoosePort } from '../redirection.ts';

export const REDIS_CLIENTS = ['redis-cli', 'redis-benchmark', 'valkey-cli', 'valkey-benchmark'];

const URI = /^\w+:\/\/(.*@)?[^/]*?(?::(\d+))?(\/\d*)?(?:[/?][^@]*)?$/s;

export function rewriteRedis({ args, env }: Call, choosePort: ChoosePort): Call {
  // Any option may have a value, so the command has surely begun only at a word that follows no option.
  const isOption = (word = ''): boolean => word.startsWith('-');
  const start = args.findIndex((word, at) => !isOption(word) && !isOption(args[at - 1]));
  const end = start === -1 ? args.length : start;
  const options = args.slice(0, end);
  if (options.includes('--cluster'))
    throw new Error('splitbrain cannot redirect --cluster, because it starts a single Redis');
  const kept: string[] = [];
  let port: string | undefined;
  let login = '';
  let database = '';
  for (let word = options.shift(); word !== undefined; word = options.shift()) {
    const value = /^-[hpsu]$/.test(word) ? options.shift() : undefined;
    if (value === undefined && word !== '--tls') kept.push(word);
    else if (word === '-p') port = value;
    else if (word === '-u') [, login = '', port, database = ''] = URI.exec(value ?? '') ?? [];
  }
  const address = ['-u', `redis://${login}127.0.0.1:${choosePort(port)}${database}`];
  return { args: [...address, ...kept, ...args.slice(end)], env };
}
