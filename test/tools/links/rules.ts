/** What must be true of the project's Markdown pages. Each rule returns its complaints, each with page and line. */
import { posix } from 'node:path';
import { TOOLS } from '../tools.ts';
import { isForUsers, namedPaths } from './named-paths.ts';
import type { Project } from './project.ts';

/** Every clone and every installation carries the pictures. */
export const PICTURE_BYTES_MAX = 150_000;
const PICTURE = /\.(?:png|jpe?g|gif|svg|webp)$/;

interface Link {
  /** `docs/a.md:12: b.md#c` */
  readonly place: string;
  readonly page: string;
  /** From the root. */
  readonly path: string;
  readonly anchor: string | undefined;
}

/** All links and pictures, except those with a scheme such as `https:`. */
function linksOf(project: Project): Link[] {
  return [...project.pages].flatMap(([page, { links }]) =>
    links
      .filter(({ text }) => !/^[a-z]+:/.test(text))
      .map(({ text, line }) => {
        const [to, anchor] = decodeURI(text).split('#');
        const path = to === '' ? page : posix.join(posix.dirname(page), to).replace(/\/$/, '');
        return { place: `${page}:${line}: ${text}`, page, path, anchor };
      }),
  );
}

export function deadLinks(project: Project): string[] {
  return linksOf(project)
    .filter(({ path }) => !project.paths.has(path))
    .map(({ place }) => `${place} does not exist`);
}

export function deadAnchors(project: Project): string[] {
  return linksOf(project)
    .filter(
      ({ path, anchor }) => anchor !== undefined && project.pages.get(path)?.anchors.has(anchor) === false,
    )
    .map(({ place }) => `${place} names no heading`);
}

export function deadPaths(project: Project): string[] {
  return [...project.pages.keys()].flatMap((page) =>
    namedPaths(project, page)
      .filter(({ meanings }) => meanings.length !== 1)
      .map(({ word, line, meanings }) => {
        const flaw =
          meanings.length === 0 ? 'does not exist' : `can mean ${meanings.slice(0, 2).join(' or ')}`;
        return `${page}:${line}: ${word} ${flaw}`;
      }),
  );
}

export function deadScripts(project: Project): string[] {
  return [...project.pages].flatMap(([page, { code }]) =>
    code.flatMap(({ text, line }) =>
      // After a colon, the command is a value in a user's configuration.
      [...text.matchAll(/(?<!: '.*)\bnpm\s+run\s+(?:-\S+\s+)*(\w[\w:-]*)/g)]
        .filter(([, script]) => !project.scripts.includes(script))
        .map(([, script]) => `${page}:${line}: package.json has no script ${script}`),
    ),
  );
}

export function deadTools(project: Project): string[] {
  return [...project.pages].flatMap(([page, { code }]) =>
    code.flatMap(({ text, line }) =>
      [...text.matchAll(/\bnpm\s+run\s+tool\s+--\s+(\w[\w-]*)/g)]
        .filter(([, tool]) => !TOOLS.has(tool))
        .map(([, tool]) => `${page}:${line}: there is no tool ${tool}`),
    ),
  );
}

export function unreachablePages(project: Project): string[] {
  const links = linksOf(project);
  const reached = new Set(['README.md']);
  for (const from of reached)
    for (const { page, path } of links)
      if (page === from) reached.add(project.pages.has(path) ? path : `${path}/README.md`);
  return [...project.pages.keys()]
    .filter((page) => page.startsWith('docs/') && !reached.has(page))
    .map((page) => `${page} cannot be reached from README.md`);
}

export function wastefulPictures(project: Project): string[] {
  const shown = new Set(linksOf(project).map(({ path }) => path));
  return project.files
    .filter((file) => PICTURE.test(file) && (file.startsWith('docs/') || shown.has(file)))
    .flatMap((file) => {
      if (!shown.has(file)) return [`${file} is on no page`];
      const { length } = project.read(file);
      return length > PICTURE_BYTES_MAX
        ? [`${file} has ${length} bytes, more than ${PICTURE_BYTES_MAX}`]
        : [];
    });
}

/** What a page for users links to, or has them type, must be in the package as well. */
export function unpackedFiles(project: Project): string[] {
  const linked = linksOf(project).filter(
    ({ page, path }) => isForUsers(project, page) && project.paths.has(path) && !project.packs(path),
  );
  const typed = [...project.pages.keys()]
    .filter((page) => isForUsers(project, page))
    .flatMap((page) => unpackedInCommands(project, page));
  return [...linked.map(({ place }) => place), ...typed].map((place) => `${place} is not in the package`);
}

/** A command may name a source for those with a checkout, if the page also names its compiled form in the package. */
function unpackedInCommands(project: Project, page: string): string[] {
  const named = namedPaths(project, page);
  const onPage = new Set(named.flatMap(({ meanings }) => meanings));
  const isPacked = (path: string): boolean =>
    project.packs(path) || onPage.has(`dist/${path.replace(/\.ts$/, '.js')}`);
  return named
    .filter(({ isInCommand, meanings }) => isInCommand && !meanings.every(isPacked))
    .map(({ word, line }) => `${page}:${line}: ${word}`);
}
