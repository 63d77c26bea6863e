/** Tells from the name of an image which server it has, and in which version. */
import { SUPPORT } from './databases.ts';
import { type Database, KINDS } from './kinds.ts';

export interface ServerImage {
  /** As the project has written it. */
  readonly image: string;
  readonly kind: Database;
  readonly product: string;
  /** The numbers that a compatible server begins with, such as `16` or `8.4`. Undefined for a tag such as `latest`. */
  readonly series: string | undefined;
  readonly hasExtensions: boolean;
  /** Whether it has the users and paths of the official image, so that our services can start it. */
  readonly isStartable: boolean;
}

const FAMILIES = KINDS.flatMap((kind) =>
  (SUPPORT[kind].images?.families ?? []).map((family) => ({ ...family, kind })),
);
const STARTABLE = KINDS.flatMap((kind) => SUPPORT[kind].images?.startable ?? []);
/** The host of a registry, and the folder of official images. */
const PREFIX = /^(?:.*\/)?library\/|^[^/]*[.:][^/]*\//;

/** A variable without a value leaves a name without its registry or tag, which Docker refuses. */
const INCOMPLETE_NAME = /^\/|:(?:\W|$)/;

/** Undefined for the image of any other program. */
export function parseImage(image: string): ServerImage | undefined {
  const [, repository = '', tag = ''] = /^([^@\s]+?)(?::([^/@\s]*))?(?:@\S*)?$/.exec(image) ?? [];
  const server = FAMILIES.find(({ name }) => name.test(repository.slice(repository.lastIndexOf('/') + 1)));
  if (server === undefined) return undefined;
  return {
    image,
    kind: server.kind,
    product: server.product,
    series: server.series.exec(tag)?.[0],
    hasExtensions: server.hasExtensions === true,
    isStartable: STARTABLE.includes(repository.replace(PREFIX, '')) && !INCOMPLETE_NAME.test(image),
  };
}
