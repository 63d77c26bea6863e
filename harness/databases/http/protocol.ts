/** HTTP, as the statement proxy sees it. */
import { readCommandTraits } from '../framing.ts';
import type { WireProtocol } from '../protocol.ts';
import { toRoute } from '../route.ts';
import { HttpFraming, readRequest, readStatus } from './framing.ts';

export const HTTP_PROTOCOL: WireProtocol = {
  isSql: false,
  dataKind: 'call',
  createFraming: () => new HttpFraming(),
  readTraits: readCommandTraits,
  nameTable: (name) => name.replace(/\/.*/s, toRoute),
  decodeReply: readStatus,
  decode(text) {
    const [method, ...words] = text.split(' ');
    return readRequest(method, words.at(0) ?? '');
  },
};
