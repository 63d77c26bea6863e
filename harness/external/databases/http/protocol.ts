/** HTTP, as the statement proxy sees it. */
import type { WireProtocol } from '../protocol.ts';
import { HttpFraming, readRequest } from './framing.ts';

export const HTTP_PROTOCOL: WireProtocol = {
  isSql: false,
  createFraming: () => new HttpFraming(),
  decode(text) {
    const [method, ...words] = text.split(' ');
    return readRequest(method, words.at(0) ?? '');
  },
};
