/** The protocols by name. Their type and the check of a target follow protocols.ts, so that no second list exists. */
import { ByteFraming, OK, UNKNOWN, readCommandTraits } from './framing.ts';
import type { WireProtocol } from './protocol.ts';
import * as protocols from './protocols.ts';

/** The protocol of a database. With `bytes`, for any other protocol, the proxy knows only requests and replies. */
export type Wire = keyof typeof protocols | 'bytes';

export const PROTOCOLS: Readonly<Record<string, WireProtocol>> = {
  ...protocols,
  bytes: {
    isSql: false,
    dataKind: 'call',
    createFraming: () => new ByteFraming(),
    readTraits: readCommandTraits,
    decode: () => UNKNOWN,
    decodeReply: () => OK,
  },
};
