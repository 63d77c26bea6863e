/**
 * Finds the paths of the project among the words of a page's code. Pages also name a user's files and those that
 * commands write, so a word counts only if its form says that it is the project's:
 *
 * - It begins with the name of one of the project's folders: `test/tools/`, `replicated-log/store.ts`.
 * - It lies in the installed package: `node_modules/splitbrain/targets/external/etcd.ts`.
 * - It is a source file or a folder, on a page for contributors or below targets/: `journal.ts`, `replicated-log/`.
 *
 * A page names a user's file as `./likes.ts`. After that, it can also write `likes.ts`.
 */
import { posix } from 'node:path';
import type { Project } from './project.ts';

export interface NamedPath {
  readonly word: string;
  readonly line: number;
  /** The files or folders that the word can mean. There should be exactly one. */
  readonly meanings: readonly string[];
  /** Whether a reader would type it: it is one of several words, or stands in a block of commands. */
  readonly isInCommand: boolean;
}

const INSTALLED = /^node_modules\/splitbrain\//;

/** Commands write these into a user's project, where the project has folders or files with the same names. */
const WRITTEN =
  /^(?:store\/(?!.*\.ts$)|\.git(?:hub|lab)\/|node_modules\/?$|dist\/?$|(?:splitbrain\.\w+|repro\.test)\.ts$)/;

/**
 * Whether the page is for users, who have the package and a project of their own, but no checkout. The two pages for
 * contributors are packed only so that the README's links to them work.
 */
export function isForUsers(project: Project, page: string): boolean {
  return project.packs(page) && !['ARCHITECTURE.md', 'CONTRIBUTING.md'].includes(page);
}

export function namedPaths(project: Project, page: string): NamedPath[] {
  const words = (project.pages.get(page)?.code ?? []).flatMap(({ text, line }) => {
    const parts = text.split(/[\s='"()]+/).map((part) => part.replace(/(?:#\w+|:\d+|[,;:])$/, ''));
    return parts.flatMap(expanded).map((word) => ({ word, line, isInCommand: /\s/.test(text) }));
  });
  const own = new Set(words.filter(({ word }) => word.startsWith('./')).map(({ word }) => word.slice(2)));
  return words
    .filter(({ word }) => !own.has(word) && isOurs(project, page, word))
    .map((named) => ({ ...named, meanings: meaningsOf(project, page, named.word) }));
}

/** `a/{b,c}.ts` names two files. */
function expanded(word: string): string[] {
  const [, before, choices, after] = /^(.*?)\{([^{}]*,[^{}]*)\}(.*)$/.exec(word) ?? [];
  return choices === undefined
    ? [word]
    : choices.split(',').flatMap((each) => expanded(before + each + after));
}

function isOurs(project: Project, page: string, word: string): boolean {
  if (!/^[\w.*/-]+$/.test(word) || WRITTEN.test(word)) return false;
  if (INSTALLED.test(word) || word.startsWith('../')) return true;
  const [first, second, third] = word.split('/');
  if (first === '.') return third !== undefined && project.paths.has(second);
  const describesSources = page.startsWith('targets/') || !isForUsers(project, page);
  if (/^\w.*(?:\.ts|\/)$/.test(word) && describesSources) return true;
  if (second === undefined) return false;
  if (project.paths.has(first)) return true;
  // Without an ending, `process/sim` may be no path at all.
  return /(?:\.\w+|\/)$/.test(word) && project.files.some((file) => file.includes(`/${first}/`));
}

/** The path beside the page, or else from the root, or else every path that ends so. */
function meaningsOf(project: Project, page: string, word: string): string[] {
  const path = posix.normalize(word.replace(INSTALLED, '')).replace(/\/$/, '');
  if (path.startsWith('dist/')) return project.paths.has(path.slice(5).replace(/\.js$/, '.ts')) ? [path] : [];
  const all = [...project.paths];
  const [beside, ending] = [posix.join(posix.dirname(page), path), `/${path}`];
  if (path.includes('*')) {
    const patterns = [beside, `**${ending}`].map((glob) =>
      glob.replaceAll('.', '\\.').replace(/\*+\/?/g, '.*'),
    );
    return all
      .filter((each) => patterns.some((pattern) => new RegExp(`^${pattern}$`).test(each)))
      .slice(0, 1);
  }
  const direct = [beside, path].find((each) => project.paths.has(each));
  if (direct !== undefined) return [direct];
  const found = INSTALLED.test(word) ? [] : all.filter((each) => each.endsWith(ending));
  const below = found.filter((each) => each.startsWith(`${posix.dirname(page)}/`));
  const sources = found.filter((each) => !each.startsWith('test/'));
  // The folders of unit tests mirror those of the sources, and do not make a name ambiguous.
  const meanings = [below, sources, found].find((some) => some.length > 0) ?? [];
  // The prose around a single name says which folder it is in.
  return path.includes('/') ? meanings : meanings.slice(0, 1);
}
