/** Reads from a Markdown page what the rules check: its links, anchors and prose, and the code that may name paths. */

/** A piece of a page, and the line on which it begins. */
export interface Mention {
  readonly text: string;
  readonly line: number;
}

export interface Page {
  /** Targets of links and pictures, as written. */
  readonly links: readonly Mention[];
  readonly anchors: ReadonlySet<string>;
  /** Code spans, and the lines of blocks that hold commands. */
  readonly code: readonly Mention[];
  /** The text without code and link targets, on its original lines. */
  readonly prose: string;
}

/** Blocks in other languages hold programs or output, whose paths are a user's. */
const COMMAND_LANGUAGES = ['', 'sh', 'bash', 'shell', 'console'];

const SPAN = /(`+)((?:[^\n]|\n(?!\n))+?)\1(?!`)/g;
const LINKS = [
  /\]\(<?([^\s)>]+)/g,
  /^ {0,3}\[[^\]^]+\]: +(\S+)/gm,
  /<\w[^>]* (?:src|srcset|href)="([^"]+)"/g,
];

export function readPage(text: string): Page {
  const { prose, commands } = split(text);
  const withoutCode = prose.replace(SPAN, blank);
  return {
    links: LINKS.flatMap((pattern) => mentions(withoutCode, pattern, 1)),
    anchors: anchorsOf(prose),
    code: [...mentions(prose, SPAN, 2), ...commands],
    prose: withoutCode.replace(/\]\([^)]*\)/g, blank),
  };
}

const blank = (text: string): string => text.replace(/[^\n]/g, ' ');

function mentions(text: string, pattern: RegExp, group: number): Mention[] {
  return [...text.matchAll(pattern)].map((match) => ({
    text: match[group],
    line: text.slice(0, match.index).split('\n').length,
  }));
}

/** Separates prose from blocks of code. The prose keeps an empty line for each of theirs, so line numbers stay. */
function split(text: string): { prose: string; commands: Mention[] } {
  const commands: Mention[] = [];
  let fence: { marks: string; language: string } | undefined;
  let mayIndent = true;
  const prose = text.split('\n').map((line, index) => {
    const [, marks, language] = /^\s*(`{3,}|~{3,})([^`\s]*)[^`]*$/.exec(line) ?? [];
    if (fence === undefined && marks !== undefined) fence = { marks, language };
    else if (fence !== undefined && marks?.startsWith(fence.marks) && language === '') fence = undefined;
    else if (fence !== undefined || (mayIndent && line.startsWith('    '))) {
      if (COMMAND_LANGUAGES.includes(fence?.language ?? '')) commands.push({ text: line, line: index + 1 });
    } else {
      // An indented line that follows prose continues it.
      mayIndent = line.trim() === '' || line.startsWith('#');
      return line;
    }
    return '';
  });
  return { prose: prose.join('\n').replace(/<!--.*?-->/gs, blank), commands };
}

/** GitHub's rules: lower case, no punctuation, a dash for each space, and a number for a heading that repeats. */
function anchorsOf(prose: string): Set<string> {
  const anchors = new Set<string>();
  for (const [, heading] of prose.matchAll(/^#{1,6} +(.*?)[ #]*$/gm)) {
    const words = heading.replace(/\[([^\]]*)\]\([^)]*\)/g, '$1').toLowerCase();
    const slug = words.replace(/[^\p{L}\p{M}\p{Nd}_ -]/gu, '').replaceAll(' ', '-');
    let anchor = slug;
    for (let repeat = 1; anchors.has(anchor); repeat++) anchor = `${slug}-${repeat}`;
    anchors.add(anchor);
  }
  for (const [, name] of prose.matchAll(/<a [^>]*(?:name|id)="([^"]+)"/g)) anchors.add(name);
  return anchors;
}
