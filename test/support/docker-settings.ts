/** Gives each test of a suite an empty configuration of the `docker` command, and restores the variables afterwards. */
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export function useDockerSettings() {
  let variables;
  const locateContext = (kind: string, name: string): string =>
    join(settings.directory, 'contexts', kind, createHash('sha256').update(name).digest('hex'));
  const settings = {
    directory: '',
    writeConfig(config: object): void {
      writeFileSync(join(settings.directory, 'config.json'), JSON.stringify(config));
    },
    /** Returns the path of the context's file. */
    writeContext(name: string, Host: string, SkipTLSVerify = false): string {
      const file = join(locateContext('meta', name), 'meta.json');
      mkdirSync(locateContext('meta', name), { recursive: true });
      const meta = { Name: name, Metadata: {}, Endpoints: { docker: { Host, SkipTLSVerify } } };
      writeFileSync(file, JSON.stringify(meta));
      return file;
    },
    locateCertificates: (name: string): string => join(locateContext('tls', name), 'docker'),
  };
  beforeEach(() => {
    variables = { ...process.env };
    for (const name of Object.keys(variables))
      if (name.startsWith('DOCKER_')) Reflect.deleteProperty(process.env, name);
    process.env.DOCKER_CONFIG = settings.directory = mkdtempSync(join(tmpdir(), 'splitbrain-test-'));
  });
  afterEach(() => {
    for (const name of Object.keys(process.env))
      if (!(name in variables)) Reflect.deleteProperty(process.env, name);
    Object.assign(process.env, variables);
    rmSync(settings.directory, { recursive: true });
  });
  return settings;
}
