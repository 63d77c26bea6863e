/**
 * Reads a response that does not end, message by message. It does not use `node:readline`, which reads ahead: a test of
 * a slow reader needs the server to feel it.
 */
import { type Readable, pipeline } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { createDecoders, decodeBody } from '../../base/content-coding.ts';
import { LIMITS } from '../../base/limits.ts';
import { HttpError } from '../../cluster/access.ts';
import type { StreamedResponse } from '../../cluster/http-pool.ts';

/** Yields the lines that are not blank, or the data of server-sent events. It drops one that was cut off. */
export async function* readMessages(response: StreamedResponse): AsyncIterable<string> {
  const { status, headers } = response;
  const encoding = headers['content-encoding'];
  if (status < 200 || status > 299)
    throw new HttpError({
      status,
      headers,
      text: decodeBody(await buffer(response.body), encoding).toString(),
    });
  // The reader of the last stream gets the errors of all.
  const body = createDecoders(encoding).reduce<Readable>(
    (source, decoder) => pipeline(source, decoder, () => undefined),
    response.body,
  );
  const hasEvents = /^text\/event-stream/i.test(String(headers['content-type']));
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
