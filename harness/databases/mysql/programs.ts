/**
 * The clients of MySQL and MariaDB read options in any position, after those of their option files, and the last one
 * counts. So splitbrain's address comes last.
 */
import { spawnSync } from 'node:child_process';
import type { Call, ChoosePort } from '../redirection.ts';

export const MYSQL_CLIENTS = [
  'mysql',
  'mariadb',
  'mysqlpump',
  'mysqlsh',
  ...['admin', 'binlog', 'check', 'dump', 'import', 'show', 'slap'].flatMap((tool) => [
    `mysql${tool}`,
    `mariadb-${tool}`,
  ]),
];

/** This option wins over any host. */
const SRV_OPTION = /^--(?:loose.)?dns.srv.name(?:=|$)/;

/** @param file the client's executable */
export function rewriteMysql(file: string, { args, env }: Call, choosePort: ChoosePort): Call {
  if (file.endsWith('mysqlsh')) throw new Error('splitbrain cannot redirect mysqlsh. Use mysql instead');
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  const options = args.slice(0, end).filter((word, at) => {
    const isValue = SRV_OPTION.test(args[at - 1] ?? '') && !args[at - 1].includes('=');
    return !SRV_OPTION.test(word) && !isValue;
  });
  const ports = options.flatMap((word, at) => {
    const match = /^(?:-P|--port=?)(\d*)$/.exec(word);
    return match ? match[1] || options[at + 1] : [];
  });
  const port = choosePort(ports.at(-1) ?? env['MYSQL_TCP_PORT']);
  // MySQL and MariaDB disable TLS with different options. MariaDB's client may be named `mysql`, so its help decides.
  const help = String(spawnSync(file, ['--no-defaults', '--help']).stdout);
  const noTls = help.includes('--ssl-mode')
    ? ['--ssl-mode=DISABLED']
    : ['--skip-ssl', '--skip-ssl-verify-server-cert'];
  const address = ['--protocol=tcp', '--host=127.0.0.1', `--port=${port}`];
  return { args: [...options, ...noTls, ...address, ...args.slice(end)], env };
}
