/**
 * Frames carry results from a pod to the submitter, each as one line in the pod's log. The log needs no volume, no
 * network rule and no rights in the pod. Unlike files, it can be read after the container has ended.
 *
 * A log may be cut, rotated or read twice. So each frame has a number and a checksum, and is compressed separately. A
 * damaged frame is detected, and does not affect the others.
 */
import { createHash } from 'node:crypto';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { z } from 'zod';
import type { Header, Line, RunLine } from '../../../suite/journal.ts';
import { attempt, tryParseJson } from '../../../base/attempt.ts';

/** Begins each frame. The number changes with the format. */
export const FRAME_MARK = 'splitbrain-results/1 ';
/** The largest body of a frame, before compression. */
export const BODY_BYTES_MAX = 64 * 2 ** 20;

/** A path segment that cannot lead out of its directory, on any operating system. */
const NAME = /^(?!\.+$)[^/\\:\0]{1,255}$/;

/** Whether a frame can carry this path, whose segments are joined by `/`. */
export function isSafePath(path: string): boolean {
  return path.split('/').every((name) => NAME.test(name));
}

const PATH = z.string().refine(isSafePath);

const HEAD = z.discriminatedUnion('kind', [
  /** The body has further whole lines of a journal. Paths start at the store. */
  z.object({ kind: z.literal('journal'), path: PATH }),
  /** The body has the files of one run, one after the other. */
  z.object({
    kind: z.literal('run'),
    files: z.array(z.object({ path: PATH, bytes: z.int().nonnegative() })),
  }),
  /** The last frame. `code` is the pod's exit code. `leftOut` counts the runs whose files had no room. */
  z.object({ kind: z.literal('end'), code: z.int(), leftOut: z.int(), trouble: z.string().optional() }),
]);

export type Head = z.infer<typeof HEAD>;
export type End = Extract<Head, { kind: 'end' }>;

export interface Frame {
  /** Frames are numbered from 0, without gaps. */
  readonly number: number;
  readonly head: Head;
  readonly body: Buffer;
}

/** The frame as one line, without its line end. */
export function encodeFrame({ number, head, body }: Frame): string {
  const packed = brotliCompressSync(Buffer.concat([Buffer.from(`${JSON.stringify(head)}\n`), body]), {
    // The default quality takes seconds for one run.
    params: { [constants.BROTLI_PARAM_QUALITY]: 5 },
  }).toString('base64');
  return `${FRAME_MARK}${number} ${checksum(String(number), packed)} ${packed}`;
}

/** The frame in a line that begins with the mark. Undefined if the line is damaged. */
export function decodeFrame(line: string): Frame | undefined {
  const [number, sum = '', packed = ''] = line.slice(FRAME_MARK.length).split(' ');
  if (sum !== checksum(number, packed)) return undefined;
  return attempt(() => {
    const bytes = brotliDecompressSync(Buffer.from(packed, 'base64'), {
      maxOutputLength: 2 * BODY_BYTES_MAX,
    });
    const split = bytes.indexOf('\n');
    const head = HEAD.parse(JSON.parse(bytes.toString('utf8', 0, split)));
    return { number: Number(number), head, body: bytes.subarray(split + 1) };
  });
}

/** The transport passes lines on as they are, and looks only at these fields. */
export type JournalLine = Partial<
  Pick<Header, 'plan' | 'checkout'> & { line: Line['line'] | 'end' } & Pick<RunLine, 'valid' | 'directory'>
>;

export function parseJournalLines(body: Buffer): JournalLine[] {
  const lines = body.toString().trimEnd().split('\n');
  return lines.map((text) => ({ ...(tryParseJson(text) as JournalLine | undefined) }));
}

function checksum(number: string, packed: string): string {
  return createHash('sha256').update(`${number} ${packed}`).digest('hex').slice(0, 16);
}
