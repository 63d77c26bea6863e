/** Redis, as the statement proxy sees it. */
import type { WireProtocol } from '../protocol.ts';
import { readCommand } from './commands.ts';
import { RedisFraming } from './framing.ts';

export const REDIS_PROTOCOL: WireProtocol = {
  isSql: false,
  createFraming: (getEffects) => new RedisFraming(getEffects),
  decode(text) {
    const [name, ...words] = text.split(' ');
    return readCommand({ name, words, count: words.length }, words);
  },
};
