/** Redis, as the statement proxy sees it. */
import type { WireProtocol } from '../protocol.ts';
import { toKeyPattern } from '../route.ts';
import { readCommand, readReply, readTraits } from './commands.ts';
import { RedisFraming } from './framing.ts';
import { REDIS_REDIRECTION } from './redirection.ts';

export const REDIS_PROTOCOL: WireProtocol = {
  isSql: false,
  dataKind: 'key',
  createFraming: (getEffects) => new RedisFraming(getEffects),
  readTraits,
  nameTable: (key, database) => [database, toKeyPattern(key)].filter((part) => part !== undefined).join('.'),
  decodeReply(outcome, text) {
    const [name, ...words] = text.split(' ');
    return readReply({ name, words }, outcome.split(' ').filter(Boolean), outcome !== '…');
  },
  decode(text) {
    const [name, ...words] = text.split(' ');
    return readCommand({ name, words, count: words.length }, words);
  },
  redirection: REDIS_REDIRECTION,
};
