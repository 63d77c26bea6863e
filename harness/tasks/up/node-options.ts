/** `up --option name=value`: settings of a target's nodes. A name that the target does not list is a mistake. */
import { didYouMean, UsageError } from '../../base/errors.ts';
import { parseJson } from '../../base/files/json-file.ts';
import type { Json, JsonObject } from '../../base/json.ts';
import type { Target } from '../../run/target/target.ts';

export function parseNodeOptions(target: Target, changes: readonly string[] = []): JsonObject {
  const defaults = { ...target.options, ...target.upOptions };
  const names = Object.keys(defaults);
  const changed = changes.map((change): [string, Json] => {
    const [name, text] = change.split(/=(.*)/s) as [string, string?];
    if (text === undefined) throw new UsageError(`--option: expected name=value, got "${change}"`);
    if (Object.hasOwn(defaults, name)) return [name, parseValue(name, text, defaults[name])];
    const known =
      names.length === 0 ? "declare its options in the target's upOptions" : `it has ${names.join(', ')}`;
    throw new UsageError(
      `--option: ${target.name} has no option "${name}"${didYouMean(name, names)}; ${known}`,
    );
  });
  return { ...defaults, ...Object.fromEntries(changed) };
}

/** The value has the type of the default. A text needs no quotes, and all else is JSON. */
function parseValue(name: string, text: string, defaultValue: Json): Json {
  if (typeof defaultValue === 'string') return text;
  const value = parseJson(text, `--option ${name}`, () => text);
  if (defaultValue === null || getJsonType(value) === getJsonType(defaultValue)) return value;
  throw new UsageError(
    `--option ${name}: expected a value like ${JSON.stringify(defaultValue)}, got "${text}"`,
  );
}

function getJsonType(value: Json): string {
  if (value === null || value === Infinity || value === -Infinity) return 'null';
  return Array.isArray(value) ? 'list' : typeof value;
}
