/** Reads the configuration of the `docker` command, so that its settings apply to splitbrain too. */
import { join } from 'node:path';
import { attempt } from '../../base/attempt.ts';
import { readText } from '../../base/read-text.ts';
import { ensureHome } from '../../base/home.ts';
import { isJsonObject } from '../../base/json.ts';

/** The `docker` command looks up the proxies of every engine over SSH under this placeholder. */
const SSH_PROXY_KEY = 'http://docker.example.com';

interface Config {
  readonly currentContext?: string;
  readonly proxies?: Partial<Record<string, Record<string, unknown>>>;
}

export function findConfigDirectory(): string {
  const { DOCKER_CONFIG = '' } = process.env;
  return DOCKER_CONFIG || join(ensureHome(), '.docker');
}

/** As for `docker`, a missing or damaged file counts as empty. */
export function readConfig(): Config {
  return readJsonObject(join(findConfigDirectory(), 'config.json'));
}

export function readJsonObject(path: string): object {
  const value = attempt((): unknown => JSON.parse(readText(path)));
  return isJsonObject(value) ? value : {};
}

/** The arguments that `docker build` adds for the engine at this address, such as HTTP_PROXY and http_proxy. */
export function readProxyArguments(address: string): Record<string, string> {
  const { proxies } = readConfig();
  const settings = proxies?.[address.startsWith('ssh:') ? SSH_PROXY_KEY : address] ?? proxies?.['default'];
  const entries = Object.entries(settings ?? {}).flatMap(([field, value]) => {
    const kind = /^(https?|ftp|all|no)proxy$/.exec(field.toLowerCase())?.[1];
    if (kind === undefined || typeof value !== 'string' || value === '') return [];
    return [`${kind.toUpperCase()}_PROXY`, `${kind}_proxy`].map((name) => [name, value] as const);
  });
  return Object.fromEntries(entries);
}
