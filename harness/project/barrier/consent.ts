/** On a machine without the barrier, tells the user what is at risk, before any command of the project runs. */
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { UsageError } from '../../base/errors.ts';
import { fromHere } from '../../base/shell.ts';
import { formatList, printable } from '../../base/words.ts';
import { formatDestination } from '../destination.ts';
import { KINDS, REDIRECTIONS } from '../kinds.ts';
import { readDatabases } from '../project.ts';
import { parseUrl } from '../routes.ts';
import { listSettings } from '../test-variables.ts';
import { BARRIER_VARIABLE, findBarrierObstacle, isSwitchedOff } from './barrier.ts';

const ADDRESSES_SHOWN_MAX = 10;

/** The projects that the user has been told about. */
const told = new Set<string>();

/** Throws a UsageError if the user declines. @param mayAsk false if another program owns the terminal */
export async function confirmWithoutBarrier(directory: string, mayAsk = true): Promise<void> {
  const obstacle = await findBarrierObstacle();
  if (obstacle === undefined || told.has(directory)) return;
  told.add(directory);
  process.stderr.write(describeRisk(obstacle, listAddresses(directory, process.env)));
  const isCi = !['', 'false', '0'].includes(process.env['CI'] ?? '');
  const hasPerson = process.stdin.isTTY && process.stderr.isTTY && !isCi;
  if (!mayAsk || !hasPerson || isSwitchedOff()) return;
  if (!/^\s*y(?:es)?\s*$/i.test(await ask("Run the project's commands anyway? [y/N] ")))
    throw new UsageError(
      `nothing was run. Stop those servers and answer yes, or set ${BARRIER_VARIABLE}=off to skip the question`,
    );
}

export function describeRisk(obstacle: string, addresses: readonly string[]): string {
  const shown = addresses.slice(0, ADDRESSES_SHOWN_MAX);
  const more = addresses.length - shown.length;
  const titles = KINDS.map((kind) => REDIRECTIONS[kind].title);
  const lines = [
    `warning: splitbrain's barrier is not available: ${obstacle}.`,
    'Without it, a native driver or a script can reach your own databases, and change or drop their data. At risk are:',
    ...shown.map((address) => `  ${address}`),
    ...(more > 0 ? [`  ${more} more addresses in the project's files`] : []),
    `  any ${formatList(titles, 'or')} at its usual port, or at an address in your code`,
  ];
  return lines.map((line) => `${printable(line)}\n`).join('');
}

/** Each database server that the shell or the project's files name, without its login. */
export function listAddresses(directory: string, shell: NodeJS.ProcessEnv): string[] {
  const found = readDatabases(directory);
  const settings = listSettings(found, shell).filter(({ value }) => value !== '');
  const ofVariables = settings.flatMap(({ kind, part, value, name, group }) => {
    const listValues = (wanted: string): string[] =>
      settings.filter((other) => other.group === group && other.part === wanted).map((other) => other.value);
    const url = parseUrl(value);
    const describe = (address: string): string => `${REDIRECTIONS[kind].title} at ${address} (${name})`;
    // A `?` in a password makes the login look like the host.
    if (url?.options.includes('@') === true) return describe('the address in a variable');
    if (url !== undefined)
      return describe(formatDestination({ ...url.to, host: url.to.host || 'localhost' }));
    if (part === 'hostAndPort') return describe(value);
    if (part === 'port') return listValues('host').length === 0 ? describe(`localhost:${value}`) : [];
    if (part !== 'host') return [];
    const ports = listValues('port');
    return (ports.length > 0 ? ports : [REDIRECTIONS[kind].port]).map((port) => describe(`${value}:${port}`));
  });
  const ofServices = Object.values(found.declared).flatMap(({ kind, port, file }) =>
    port === undefined ? [] : `${REDIRECTIONS[kind].title} at localhost:${port} (${fromHere(file)})`,
  );
  return [...new Set([...ofVariables, ...ofServices])];
}

/** The end of the input, and Ctrl-C, count as no. */
async function ask(question: string): Promise<string> {
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  let answer = '';
  lines.question(question, (line) => {
    answer = line;
    lines.close();
  });
  await once(lines, 'close');
  return answer;
}
