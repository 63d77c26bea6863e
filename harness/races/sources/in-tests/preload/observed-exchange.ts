/** What the preload script observes of a test's request and its response. */
import type { OutgoingHttpHeaders } from 'node:http';
import { brotliDecompressSync, unzipSync } from 'node:zlib';
import { attempt } from '../../../../base/attempt.ts';
import type { HttpResponse } from '../../../../cluster/access.ts';

export interface ObservedExchange {
  readonly requestBody: Buffer;
  /** Absent if the request cannot be sent again: it was aborted, it streams, or its body is too large. */
  readonly response?: HttpResponse | undefined;
}

export const NOT_RESENDABLE: ObservedExchange = { requestBody: Buffer.alloc(0) };

/** Returns the response with its body as text. A body that cannot be decompressed is taken as it is. */
export function decodeResponse(status: number, headers: OutgoingHttpHeaders, body: Buffer): HttpResponse {
  const encoding = headers['content-encoding'];
  const decompress = encoding === 'br' ? brotliDecompressSync : unzipSync;
  const decompressed = encoding === undefined ? undefined : attempt(() => decompress(body));
  const textHeaders = Object.entries(headers).map(
    ([name, value]) => [name, Array.isArray(value) ? value : String(value)] as const,
  );
  return { status, headers: Object.fromEntries(textHeaders), text: String(decompressed ?? body) };
}
