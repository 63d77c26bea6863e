/** The environment variables that a run has depended on, as its plan and its repro store them. */
import { PLACEHOLDER } from './passwords.ts';
import { resemblesApiKey } from './secrets/registry.ts';
import { isSecretVariable } from './secrets/variables.ts';
import { quoted } from './shell.ts';

/** The value of each variable: null if it was not set, and true if it was set to a secret. */
export type Environment = Readonly<Record<string, string | true | null>>;

/** A shorter random word is more likely a seed or a commit. */
const KEY_LENGTH_MIN = 20;

export function readEnvironment(names: readonly string[], shell = process.env): Environment {
  const entries = [...new Set(names)]
    .filter((name) => /^[A-Za-z_]\w*$/.test(name))
    .sort()
    .map((name) => {
      const value = shell[name];
      if (value === undefined) return [name, null] as const;
      return [name, mayBeSecret(name, value) ? true : value] as const;
    });
  return Object.fromEntries(entries);
}

/** Also judges the value alone, because an API key may be stored under any name, such as `STRIPE`. */
function mayBeSecret(name: string, value: string): boolean {
  const isKey = value.length >= KEY_LENGTH_MIN && !/^[./~]/.test(value) && resemblesApiKey(value);
  return isKey || isSecretVariable(name, value);
}

/** The stored variables that now have other values. Two secrets count as equal, because neither is known. */
export function findChangedVariables(stored: Environment = {}, shell = process.env): Environment | undefined {
  const current = readEnvironment(Object.keys(stored), shell);
  const changed = Object.entries(stored).filter(([name, value]) => {
    // The run may have learned only later that the value is a secret.
    const wasHidden = String(value).search(PLACEHOLDER) >= 0;
    return wasHidden ? current[name] === null : current[name] !== value;
  });
  return changed.length === 0 ? undefined : Object.fromEntries(changed);
}

/** Such as `BUG=x`, `API_KEY set` and `FIX unset`. */
export function describeVariables(environment: Environment): string[] {
  return Object.entries(environment).map(([name, value]) =>
    typeof value === 'string' ? `${name}=${quoted(value)}` : `${name} ${value === null ? 'unset' : 'set'}`,
  );
}

/** Puts the values that are not secret before a command that repeats the run. */
export function withVariables(
  run: { readonly environment?: Environment | undefined },
  command: string,
): string {
  const values = Object.entries({ ...run.environment }).filter(([, value]) => typeof value === 'string');
  return [...describeVariables(Object.fromEntries(values)), command].join(' ');
}
