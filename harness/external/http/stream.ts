/**
 * Reads a response that does not end, message by message. It does not use `node:readline`, which reads ahead: a test of
 * a slow reader needs the server to feel it.
 */
import type { ClientRequest, IncomingMessage } from 'node:http';
import { type Readable, pipeline } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { createDecoders, decodeBody } from '../../base/content-coding.ts';
import { messageOf } from '../../base/errors.ts';
import { LIMITS } from '../../base/limits.ts';
import { HttpError } from '../../cluster/access.ts';
import { onceConnected } from '../../cluster/call.ts';

type Opened = { readonly isSent: boolean } & (
  | { readonly response: IncomingMessage }
  | { readonly error: string }
);

/** Sends the request, and waits for the headers of the response. Never rejects. */
export function openStream(
  outgoing: ClientRequest,
  body: string | Uint8Array,
  signal: AbortSignal,
): Promise<Opened> {
  return new Promise((resolve) => {
    let isSent = false;
    const close = (): void => void outgoing.destroy();
    signal.addEventListener('abort', close);
    outgoing.once('close', () => signal.removeEventListener('abort', close));
    onceConnected(outgoing, () => (isSent = true));
    outgoing.on('error', (error) => resolve({ isSent, error: messageOf(error) }));
    outgoing.on('response', (response) => resolve({ isSent: true, response }));
    outgoing.end(body);
  });
}

/** Yields the lines that are not blank, or the data of server-sent events. It drops one that was cut off. */
export async function* readMessages(response: IncomingMessage): AsyncIterable<string> {
  const { statusCode: status = 0, headers } = response;
  const encoding = headers['content-encoding'];
  if (status < 200 || status > 299)
    throw new HttpError({ status, headers, text: decodeBody(await buffer(response), encoding).toString() });
  // The reader of the last stream gets the errors of all.
  const body = createDecoders(encoding).reduce<Readable>(
    (source, decoder) => pipeline(source, decoder, () => undefined),
    response,
  );
  const hasEvents = /^text\/event-stream/i.test(headers['content-type'] ?? '');
  const data: string[] = [];
  let rest = '';
  for await (const chunk of body.setEncoding('utf8') as AsyncIterable<string>) {
    const lines = chunk.split('\n');
    lines[0] = rest + lines[0];
    [rest] = lines.splice(-1);
    if (rest.length > LIMITS.decodedBody.most)
      throw new Error(`a line of the stream is too long: expected at most ${LIMITS.decodedBody.words}`);
    for (const line of lines.map((each) => (each.endsWith('\r') ? each.slice(0, -1) : each))) {
      if (!hasEvents) {
        if (line.trim() !== '') yield line;
      } else if (/^data(:|$)/.test(line)) data.push(line.replace(/^data:? ?/, ''));
      else if (line === '' && data.length > 0) yield data.splice(0).join('\n');
    }
  }
  if (!hasEvents && rest.trim() !== '') yield rest;
}
