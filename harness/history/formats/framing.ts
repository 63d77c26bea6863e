/**
 * Reads histories out of logs. A log may have a title above the history and lines of prose between the operations.
 * Docker, Kubernetes, the system's log or a build server may have put a prefix before each line. All this is removed
 * before the history's own format is parsed, so that every format can be read from a log.
 *
 * Only known prefixes are removed, and only lines that cannot be part of an operation in any format, or that the user
 * names with `--skip-lines`.
 */
import type { HistoryBuilder } from './builder.ts';
import type { HistoryParser } from './format.ts';
import { TextBlock } from './source.ts';

const TIME = String.raw`\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[+-]\d\d:?\d\d)?`;
const SYSTEM_TIME = String.raw`[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d`;

/** Each prefix ends in a blank, which may be missing on an empty line. */
const PREFIXES: readonly RegExp[] = [
  // Docker Compose: `node1  | `
  /^[\w.-]+ *\|(?: |$)/,
  // kubectl logs --prefix: `[pod/client-0/main] `
  /^\[pod\/[^\]\s]+\](?: |$)/,
  // The system's log: `May  1 10:00:00 host client[123]: `
  new RegExp(String.raw`^(?:${SYSTEM_TIME}|${TIME}) [\w.-]+ [\w./-]+(?:\[\d+\])?:(?: |$)`),
  // gh run view --log: the job and its step, before the time
  new RegExp(String.raw`^[^\t{}]+\t[^\t{}]+\t(?=${TIME})`),
  // docker logs -t, kubectl logs --timestamps, GitHub Actions: `2024-05-01T10:00:00.123Z `
  new RegExp(String.raw`^${TIME}(?:[ \t]|$)`),
];

const TITLE_MAX = 20;
/** Number of lines from which a format is detected. */
const SAMPLE_LINES = 10;

export interface Frame {
  /** Number of lines above the history. */
  readonly above: number;
  /** The prefixes of each line, from left to right. */
  readonly prefixes: readonly RegExp[];
  /** The beginning of the text, without title and prefixes. */
  readonly inner: string;
}

/**
 * Finds the frame that has to be removed before a format recognises the text.
 *
 * @param recognises whether any format accepts this text
 */
export function findFrame(head: string, recognises: (text: string) => boolean): Frame {
  const unframed = { above: 0, prefixes: [], inner: head.trimStart() };
  if (recognises(unframed.inner)) return unframed;
  const lines = head.split('\n');
  let titleLines = 0;
  for (const [above, line] of lines.entries()) {
    if (line.trim() === '') continue;
    const candidates = listPrefixChains(line);
    if (isProse(stripPrefixes(candidates.at(-1) ?? [], line))) {
      titleLines += 1;
      continue;
    }
    for (const prefixes of candidates) {
      const next = lines.slice(above, above + SAMPLE_LINES).map((text) => stripPrefixes(prefixes, text));
      const inner = next.filter((text) => !isProse(text)).join('\n');
      if (recognises(inner) && (prefixes.length > 0 || titleLines <= TITLE_MAX))
        return { above, prefixes, inner };
    }
    // The history must begin at the first line that is not prose.
    break;
  }
  return unframed;
}

/** The unknown prefix of the first line, if a format recognises the text behind it. */
export function unknownPrefix(head: string, recognises: (text: string) => boolean): string | undefined {
  const [line] = head.trimStart().split('\n', 1);
  const start = line.search(/[{[]/);
  return start > 0 && recognises(line.slice(start)) ? line.slice(0, start) : undefined;
}

/** The ways to remove prefixes from this line: none, the first, the first two, … */
function listPrefixChains(line: string): (readonly RegExp[])[] {
  const found: (readonly RegExp[])[] = [[]];
  let rest = line;
  let prefixes: readonly RegExp[] = [];
  for (;;) {
    const next = PREFIXES.find((prefix) => prefix.test(rest));
    if (next === undefined || prefixes.length === PREFIXES.length) return found;
    rest = rest.replace(next, '');
    prefixes = [...prefixes, next];
    found.push(prefixes);
  }
}

function stripPrefixes(prefixes: readonly RegExp[], line: string): string {
  let rest = line;
  for (const prefix of prefixes) rest = rest.replace(prefix, '');
  return rest;
}

/** Markup lines: horizontal rules, code fences, and GitHub Actions markers. */
const MARK = /^\s*(?:([=*#~_`-])\1{2,200}(?!\1)\s*(?:\w+\s*)?$|##\[)/;

/** Whether a line is markup or prose. Prose has none of the characters that formats use for data. */
function isProse(line: string): boolean {
  if (MARK.test(line)) return true;
  if (/[{}[\]"\\]|(?:^|\s):\w/.test(line)) return false;
  return /(?:^|\s)\p{L}{3}/u.test(line.replace(/\b(?:nil|null|true|false)\b/g, ''));
}

/** Removes the frame, and hands the rest to the format's own parser. Lines keep their numbers. */
export class FramedParser implements HistoryParser {
  readonly #frame: Frame;
  readonly #parser: HistoryParser;
  readonly #builder: HistoryBuilder;
  #line = 0;
  #skippedLines = 0;

  constructor(frame: Frame, parser: HistoryParser, builder: HistoryBuilder) {
    this.#frame = frame;
    this.#parser = parser;
    this.#builder = builder;
  }

  take(block: TextBlock): void {
    if (block.zeros > 0) {
      this.#builder.note(
        `${block.zeros} NUL bytes at the end of the file (typical after a power failure) were skipped`,
      );
    }
    const isFramed =
      this.#frame.above > 0 ||
      this.#frame.prefixes.length > 0 ||
      this.#builder.options.skipLines !== undefined;
    this.#parser.take(isFramed ? this.#unframeBlock(block) : block);
  }

  end(): void {
    if (this.#skippedLines > 0) {
      this.#builder.note(`skipped lines around the operations: ${this.#skippedLines}`);
    }
    this.#parser.end();
  }

  #unframeBlock({ text, torn, continues }: TextBlock): TextBlock {
    const lines = text.split('\n').map((line) => this.#unframeLine(line));
    return new TextBlock(Buffer.from(lines.join('\n')), torn, 0, continues);
  }

  #unframeLine(line: string): string {
    this.#line += 1;
    const { above, prefixes } = this.#frame;
    const inner = stripPrefixes(prefixes, line);
    const isSkipped = this.#builder.options.skipLines?.test(line) === true;
    const isAround =
      isSkipped || this.#line <= above || MARK.test(inner) || (prefixes.length > 0 && isProse(inner));
    if (!isAround) return inner;
    if (inner.trim() !== '') this.#skippedLines += 1;
    return '';
  }
}
