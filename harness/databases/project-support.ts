/**
 * The contract by which splitbrain finds a database in a project that has no target, and starts a server that suits the
 * project's tests (harness/project). The database's protocol must have a `redirection` as well.
 */
import type { System } from '../external/system.ts';
import type { Address } from '../node/config.ts';
import type { DatabaseOptions, InstalledServer } from './options.ts';
import type { LoginFilter } from './login-filter.ts';

export interface ProjectSupport {
  /** Matches the npm packages that show that a project uses the database. */
  readonly packages: RegExp;
  /** Matches the packages that may bring a driver of their own. Such a weak sign suffices for a secondary database. */
  readonly relatedPackages?: RegExp;
  /** Matches a word that names the database in a variable or a URL's scheme, as `PG` does in `PG_HOST`. */
  readonly variableWords: RegExp;
  /** The variables that its clients read, as lines of an env file. The tests get them even if no file has them. */
  readonly usualVariables: readonly string[];
  /** Matches a command that asks for this database, such as `npm run test:mysql`. */
  readonly commandWords?: RegExp;
  /** What splitbrain's server accepts, for variables to which the project gives no value. */
  readonly login: { readonly user: string; readonly password: string; readonly name: string | number };
  /** Describes a server for tests. No search for races kills the server, so it need not sync. */
  createServer(this: void, options?: DatabaseOptions): System;
  /** Lists the servers on this machine, in the order in which `createServer` tries them. */
  listInstalled?(this: void): InstalledServer[];
  /** How Compose files and CI workflows declare its servers. */
  readonly images?: ImageSupport;
  /**
   * Lets clients log in with any user, password and database name. A database without logins needs none.
   *
   * @param main must exist from the first login on, as the user and the database of a Compose file do
   */
  acceptAnyLogin?(this: void, main?: Account): (server: Address) => () => LoginFilter;
}

export interface Account {
  readonly user: string;
  /** The name of the database. Undefined if the login names no database. */
  readonly name: string | undefined;
}

export interface ImageSupport {
  readonly families: readonly ImageFamily[];
  /** The repositories whose images have the users and paths of the official image, so `createServer` can start them. */
  readonly startable: readonly string[];
  /** The product that `createServer` runs if this machine has no server. */
  readonly debianProduct: string;
  /** @param findVariable returns the first value that the container gets for a variable with a matching name */
  readAccount?(this: void, findVariable: (name: RegExp) => string | undefined): ImageAccount;
  /** Runs one script from /docker-entrypoint-initdb.d, and goes on after a statement that fails. */
  runInitScript?(this: void, script: string, account: ImageAccount, run: InitScriptRun): Promise<void>;
}

/** The images of one product, from any publisher. */
export interface ImageFamily {
  /** Matches the last part of the image's name, so that mirrors count too. */
  readonly name: RegExp;
  readonly product: string;
  /** Finds the numbers in a tag with which the version of a compatible server begins, such as `16` or `8.4`. */
  readonly series: RegExp;
  /** True if the image adds extensions or modules to the server. */
  readonly hasExtensions?: boolean;
}

/** The role and the database that an image creates at its first start. */
export interface ImageAccount {
  readonly user?: string | undefined;
  readonly database?: string | undefined;
}

export interface InitScriptRun {
  /** The server's `host:port`. */
  readonly address: string;
  readonly timeoutMs: number;
  /** @param index where the statement begins in the script */
  onError(this: void, index: number, error: unknown): void;
}
