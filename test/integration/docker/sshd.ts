/** A real sshd on the loopback address, with keys and settings of its own. It leaves the user's ~/.ssh alone. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { delimiter, join } from 'node:path';
import { choosePort } from '../../../harness/cluster/ports.ts';
import { findOnPath } from '../../../harness/platform/executable.ts';
import { until } from '../../support/until.ts';

export const SSHD = '/usr/sbin/sshd';

export async function startSshd() {
  const directory = mkdtempSync(join(tmpdir(), 'splitbrain-sshd-'));
  const path = (name: string): string => join(directory, name);
  const port = await choosePort();
  for (const name of ['host_key', 'user_key'])
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', path(name)]);
  writeFileSync(path('known_hosts'), `[127.0.0.1]:${port} ${readFileSync(path('host_key.pub'), 'utf8')}`);
  writeFileSync(
    path('sshd_config'),
    `ListenAddress 127.0.0.1:${port}
     HostKey ${path('host_key')}
     AuthorizedKeysFile ${path('user_key.pub')}
     AuthenticationMethods publickey
     StrictModes no
     PermitUserRC no
     PidFile none
     SetEnv PATH=${process.env.PATH}`,
  );
  const host = (alias: string, key: string, knownHosts: string): string =>
    `Host ${alias}\nHostName 127.0.0.1\nIdentityFile ${key}\nUserKnownHostsFile ${knownHosts}\n`;
  writeFileSync(
    path('config'),
    host('with-key', path('user_key'), path('known_hosts')) +
      host('without-key', 'none', path('known_hosts')) +
      host('unknown-host', path('user_key'), path('no_known_hosts')) +
      `Host *\nPort ${port}\nGlobalKnownHostsFile none\n`,
  );
  // ssh ignores HOME, so a wrapper on PATH names the configuration.
  mkdirSync(path('bin'));
  const wrapper = `#!/bin/sh\nexec ${findOnPath('ssh')} -F ${path('config')} "$@"\n`;
  writeFileSync(path('bin/ssh'), wrapper, { mode: 0o755 });
  // Only the system's service would create this directory, which sshd needs as root.
  if (process.geteuid() === 0) mkdirSync('/run/sshd', { recursive: true });
  const sshd = spawn(SSHD, ['-D', '-e', '-f', path('sshd_config')], { stdio: ['ignore', 'ignore', 'pipe'] });
  const exited = once(sshd, 'exit');
  let log = '';
  sshd.stderr.on('data', (chunk) => (log += chunk));
  await until(() => log.includes('Server listening') || sshd.exitCode !== null);
  if (sshd.exitCode !== null) throw new Error(log);
  return {
    path,
    login: `${userInfo().username}@`,
    variables: {
      PATH: path('bin') + delimiter + process.env.PATH,
      SSH_AUTH_SOCK: '',
      SSH_ASKPASS_REQUIRE: 'never',
    },
    async stop(): Promise<void> {
      sshd.kill();
      await exited;
      sshd.stderr.destroy();
      rmSync(directory, { recursive: true });
    },
  };
}
