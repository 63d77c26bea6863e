/**
 * A target's parameters. Their values travel as text in the query of the module's URL, so every thread and process that
 * gets the URL loads the same target, and Node.js keeps one instance of the module for each set of values.
 *
 * `parameters()` finds the URL of its caller on the stack. A variable for "the current load" would not do, because a
 * suite loads one file with different values at the same time, and a module may await something before the call.
 */
import { realpathSync } from 'node:fs';
import { attempt } from '../attempt.ts';
import { UsageError, didYouMean, ParamError } from '../errors.ts';
import { isSecret } from '../passwords.ts';
import { findCallingScript, pathOf } from '../stack.ts';

type Value = string | number | boolean;

/** The bundle of a real node runs under another URL, so the bundler puts the text here. */
declare const SPLITBRAIN_PARAM: string | undefined;

const ASSIGNMENT = /^([A-Za-z_][\w-]*)=(.*)$/s;
const SEPARATOR = /,(?=[A-Za-z_][\w-]*=)/;
/** Narrower than `isSecret`, because existing targets use the other names. Reports hide the values of those. */
const FORBIDDEN_NAME = /passw(or)?d|secret|token(?!s)|api[-_]?key/i;

/** The declared names, by the key of a module's instance. */
const declared = new Map<string, readonly string[]>();
/** The keys of the targets that are being loaded. */
const loading: string[] = [];
/** The CommonJS module that is running its top level. The stack has only its path. */
let requiredUrl: string | undefined;

/**
 * Declares the parameters of a target with their defaults, and returns their values, which `--param name=value` can
 * override. Call it at the top level of the target's own file. A value has the type of its default.
 *
 * @throws UsageError if another file calls it, or if a name looks like that of a secret: values appear in reports
 * @example
 * const { version } = parameters({ version: 16 }); // To change it, run with --param version=17.
 * const db = postgres({ version });
 */
export function parameters<Defaults extends Readonly<Record<string, Value>>>(
  defaults: Defaults,
): {
  readonly [Name in keyof Defaults]: Defaults[Name] extends string
    ? string
    : Defaults[Name] extends number
      ? number
      : boolean;
} {
  const script = findCallingScript(parameters);
  const url = requiredUrl !== undefined && realPath(requiredUrl) === pathOf(script) ? requiredUrl : script;
  const key = instanceKey(url);
  // A URL with a query is an instance of its own: a target with values, or a module of a simulated node.
  const isOwnInstance = Boolean(URL.parse(url)?.search);
  const isImportedByTarget = loading.length > 0 && !loading.includes(key);
  if (isImportedByTarget && !isOwnInstance)
    throw new UsageError(
      `${pathOf(script)} calls parameters(), but another file has imported it, so it would keep its first values. ` +
        "Call parameters() in the target's own file, and pass the values to other files as arguments",
    );
  declared.set(key, [...new Set([...(declared.get(key) ?? []), ...Object.keys(defaults)])]);
  const given = parseParam(typeof SPLITBRAIN_PARAM === 'string' ? SPLITBRAIN_PARAM : readParam(url));
  const values = Object.entries(defaults).map(([name, value]) => {
    checkDeclaration(name, value);
    const text = given.get(name);
    return [name, text === undefined ? value : convert(name, text, value)];
  });
  return Object.fromEntries(values) as never;
}

function checkDeclaration(name: string, value: unknown): void {
  if (ASSIGNMENT.exec(`${name}=`)?.[1] !== name)
    throw new UsageError(`parameters: "${name}": expected a name of letters, digits, "_" and "-"`);
  // For a string, the default does not matter, because `--param` can replace it with a secret.
  if (FORBIDDEN_NAME.test(name) && isSecret(name, typeof value === 'string' ? 'any' : String(value)))
    throw new UsageError(
      `parameters: "${name}" looks like a secret, and parameters are stored in reports; use an environment variable`,
    );
  if (!['string', 'number', 'boolean'].includes(typeof value))
    throw new UsageError(`parameters: ${name}: expected a string, a number or a boolean as the default`);
}

function convert(name: string, text: string, defaultValue: Value): Value {
  if (typeof defaultValue === 'string') return text;
  if (typeof defaultValue === 'boolean' && (text === 'true' || text === 'false')) return text === 'true';
  if (typeof defaultValue === 'number' && text.trim() !== '' && Number.isFinite(Number(text)))
    return Number(text);
  const expected = typeof defaultValue === 'number' ? 'a number' : 'true or false';
  throw new ParamError(`--param: ${name}: expected ${expected}, got "${text}"`);
}

/** Reads `a=1,b=2`. A comma that is not followed by `name=` belongs to the value. Throws a UsageError. */
export function parseParam(param: string | undefined): ReadonlyMap<string, string> {
  const values = new Map<string, string>();
  for (const part of param?.split(SEPARATOR) ?? []) {
    const match = ASSIGNMENT.exec(part);
    if (match === null) throw new UsageError(`--param: expected name=value, such as batch=10, got "${part}"`);
    const [, name, value] = match;
    if (values.has(name)) throw new UsageError(`--param: ${name} is given twice; remove one of its values`);
    values.set(name, value);
  }
  return values;
}

export function withParam(url: string, param: string | undefined): string {
  if (param === undefined) return url;
  const result = new URL(url);
  result.searchParams.set('param', param);
  return result.href;
}

export function readParam(url: string): string | undefined {
  return URL.parse(url)?.searchParams.get('param') ?? undefined;
}

/** Loads a target's module, and throws a UsageError if its URL has a value for a name that it does not declare. */
export async function loadWithParameters<T>(url: string, load: () => Promise<T>): Promise<T> {
  const given = parseParam(readParam(url));
  const key = instanceKey(url);
  loading.push(key);
  const module = await load().finally(() => loading.splice(loading.indexOf(key), 1));
  const names = declared.get(key) ?? [];
  const unknown = [...given.keys()].find((name) => !names.includes(name));
  if (unknown === undefined) return module;
  throw new UsageError(
    names.length === 0
      ? `--param: ${pathOf(url)} has no parameters; declare them with parameters({ … }) at the top level of that file`
      : `--param: there is no parameter "${unknown}"${didYouMean(unknown, names)}; there are ${names.join(', ')}`,
  );
}

/** Runs a CommonJS module again, with the values in its URL. The cache knows only paths, so it is left as it was. */
export function requireWithParameters<T>(url: string, cache: NodeJS.Dict<unknown>, load: () => T): T {
  const file = realPath(url);
  const cached = cache[file];
  Reflect.deleteProperty(cache, file);
  requiredUrl = url;
  try {
    return load();
  } finally {
    requiredUrl = undefined;
    if (cached === undefined) Reflect.deleteProperty(cache, file);
    else cache[file] = cached;
  }
}

function instanceKey(url: string): string {
  return JSON.stringify([realPath(url), readParam(url)]);
}

/** Node.js follows links, so the stack has real paths. */
export function realPath(url: string): string {
  return attempt(() => realpathSync(pathOf(url))) ?? url;
}
