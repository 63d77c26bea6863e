/** The table of the protocols. */
import type { Wire } from '../../cluster/application.ts';
import { ByteFraming, OK, UNKNOWN, readCommandTraits } from './framing.ts';
import { HTTP_PROTOCOL } from './http/protocol.ts';
import { MYSQL_PROTOCOL } from './mysql/protocol.ts';
import { POSTGRES_PROTOCOL } from './postgres/protocol.ts';
import type { WireProtocol } from './protocol.ts';
import { REDIS_PROTOCOL } from './redis/protocol.ts';

export const PROTOCOLS: Readonly<Record<Wire, WireProtocol>> = {
  postgres: POSTGRES_PROTOCOL,
  mysql: MYSQL_PROTOCOL,
  redis: REDIS_PROTOCOL,
  http: HTTP_PROTOCOL,
  bytes: {
    isSql: false,
    dataKind: 'call',
    createFraming: () => new ByteFraming(),
    readTraits: readCommandTraits,
    decode: () => UNKNOWN,
    decodeReply: () => OK,
  },
};
