/** What the three sources of a node's programs have in common: a command, Debian's packages, and a Docker image. */
import type { ImageFacts } from './squash.ts';

export const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** How the program starts unless the target says otherwise, as in the configuration of a Docker image. */
export interface Defaults {
  readonly entrypoint: readonly string[];
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly workingDirectory: string;
  /** Empty for root. */
  readonly user: string;
  readonly stopSignal?: NodeJS.Signals | undefined;
}

export const NO_DEFAULTS: Defaults = { entrypoint: [], args: [], env: {}, workingDirectory: '/', user: '' };

export type ProgramFacts = ImageFacts & { readonly defaults: Defaults };
