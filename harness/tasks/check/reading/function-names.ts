/**
 * `--rename`, `--ignore` and `--ignore-results`. Every test names its functions differently, and the checks know only
 * one name for each. The names are changed while the file is read, so that every check sees the new ones.
 */
import { UnknownFunctionError } from '../../../../checkers/models/guard.ts';
import { didYouMean, UsageError } from '../../../base/errors.ts';
import { defined } from '../../../base/json.ts';
import type { LeftOut } from '../../../history/checker.ts';
import { isUpdate } from '../../../history/formats/fields/vocabulary.ts';
import { isClient, type Operation } from '../../../history/operation.ts';
import type { Batches, Transform } from './transforms.ts';

export interface NameOptions {
  /** Maps a function's name in the file to the name that the check knows. */
  readonly rename?: ReadonlyMap<string, string>;
  /** Functions that change nothing, and whose operations are left out. */
  readonly ignore?: readonly string[];
  /** Updates whose results mean nothing, by their names in the file or their new ones. */
  readonly ignoreResults?: readonly string[];
  /** Whether the same options apply to other files, so that a name need not occur in this one. */
  readonly isOneOfSeveral?: boolean;
}

const NAMED_MAX = 12;

/** Users copy keywords from EDN, which are read without their colon. */
export const parseName = (text: string): string => text.trim().replace(/^:/, '');

/** Reads the options, each of which may be repeated and may be a list. Throws a UsageError for a wrong one. */
export function parseNameOptions(
  renames: readonly string[] = [],
  ignored: readonly string[] = [],
  withoutResults: readonly string[] = [],
): NameOptions {
  const ignore = ignored.flatMap((text) => text.split(',')).map(parseName);
  if (ignore.includes(''))
    throw new UsageError('--ignore: expected names of functions, such as ping,compact');
  const rename = new Map<string, string>();
  for (const item of renames.flatMap((text) => text.split(','))) {
    const names = item.split('=').map(parseName);
    if (names.length !== 2 || names.includes('')) {
      throw new UsageError(
        `--rename: "${item}" is not a pair of names; expected the name in the file and the new one, such as incr=add`,
      );
    }
    const [from, to] = names;
    const earlier = rename.get(from) ?? to;
    if (earlier !== to) throw new UsageError(`--rename: ${from} cannot become both ${earlier} and ${to}`);
    if (ignore.includes(from))
      throw new UsageError(`--rename: --ignore names ${from} too; remove one of the two options`);
    rename.set(from, to);
  }
  const ignoreResults = withoutResults.flatMap((text) => text.split(',')).map(parseName);
  const nonUpdate = ignoreResults.map((f) => rename.get(f) ?? f).find((f) => !isUpdate(f));
  if (nonUpdate !== undefined) {
    throw new UsageError(
      `--ignore-results: expected updates, such as write or add, got "${nonUpdate}"; --ignore skips whole operations`,
    );
  }
  return defined({
    rename: rename.size > 0 ? rename : undefined,
    ignore: ignore.length > 0 ? ignore : undefined,
    ignoreResults: ignoreResults.length > 0 ? ignoreResults : undefined,
  });
}

/** Renames and leaves out clients' operations. Throws a UsageError if the only file lacks a function to rename. */
export class FunctionNames implements Transform {
  readonly #userRenames: ReadonlyMap<string, string>;
  readonly #renames: ReadonlyMap<string, string>;
  readonly #ignore: readonly string[];
  readonly #ignoreResults: readonly string[];
  readonly #isOneOfSeveral: boolean;
  readonly #counts = new Map<string, number>();

  constructor(
    { rename = new Map(), ignore = [], ignoreResults = [], isOneOfSeveral = false }: NameOptions,
    model: string | undefined,
  ) {
    this.#isOneOfSeveral = isOneOfSeveral;
    this.#userRenames = rename;
    // The set checkers accept Maelstrom's `broadcast` for `add`, so the set model should too.
    this.#renames = model === 'set' ? new Map([['broadcast', 'add'], ...rename]) : rename;
    this.#ignore = ignore;
    this.#ignoreResults = ignoreResults.map((f) => this.#renames.get(f) ?? f);
  }

  get leftOut(): readonly LeftOut[] {
    return [...this.#counts].flatMap(([f, count]) =>
      this.#ignore.includes(f) ? [{ f, count, matters: false }] : [],
    );
  }

  apply(batches: Batches): Batches {
    const hasRules = this.#renames.size + this.#ignore.length + this.#ignoreResults.length > 0;
    return hasRules ? this.#convert(batches) : batches;
  }

  async *#convert(batches: Batches): Batches {
    const hasUserRules = this.#userRenames.size + this.#ignore.length + this.#ignoreResults.length > 0;
    for await (const batch of batches) {
      const isAffected = hasUserRules || batch.some(({ f }) => this.#renames.has(f));
      yield isAffected
        ? batch.map((entry) => this.#convertEntry(entry)).filter((entry) => entry !== undefined)
        : batch;
    }
    const absent = [...this.#userRenames.keys()].find((f) => !this.#counts.has(f));
    if (absent === undefined || this.#isOneOfSeveral) return;
    const names = [...this.#counts.keys()];
    const shown = [...names.slice(0, NAMED_MAX), ...(names.length > NAMED_MAX ? ['…'] : [])].join(', ');
    throw new UsageError(
      `--rename: no operation is called "${absent}"${didYouMean(absent, names)}; the history has ${shown || 'none'}` +
        '. The name in the file comes first',
    );
  }

  #convertEntry(entry: Operation): Operation | undefined {
    if (!isClient(entry)) return entry;
    const { f, type } = entry;
    if (type === 'invoke') this.#counts.set(f, (this.#counts.get(f) ?? 0) + 1);
    if (this.#ignore.includes(f)) return undefined;
    const name = this.#renames.get(f) ?? f;
    if (type === 'ok' && this.#ignoreResults.includes(name)) return { ...entry, f: name, value: null };
    return name === f ? entry : { ...entry, f: name };
  }
}

/** Suggests `--rename` and `--ignore` if a check refused a function. The checks themselves know no options. */
function suggestNameOptions(f: string): string {
  if (/^\d+$/.test(f))
    return 'if the file has numbers for functions, name them, as in --rename 0=get,1=put,2=append';
  return `--rename ${f}=<name> renames the operation, and --ignore ${f} skips it`;
}

/** The results of the weaker checks have no field for a refused function, so its name is parsed from the summary. */
export function findNameHints(summary: string): readonly string[] {
  const f = /is a "(.{1,200}?)", which is neither/.exec(summary)?.[1];
  return f === undefined ? [] : [suggestNameOptions(f)];
}

export function rethrowWithNameHint(error: unknown): never {
  if (!(error instanceof UnknownFunctionError)) throw error;
  throw new UsageError(`${error.message}; ${suggestNameOptions(error.f)}`, { cause: error });
}
