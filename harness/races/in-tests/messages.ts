/** Says why a run of the tests is not enough for a pass, and what to do about it. */
import { quoted } from '../../base/shell.ts';
import { formatList } from '../../base/words.ts';
import type { RaceSettings } from '../../history/external/races.ts';
import { explainNoWrites } from '../record/recorder.ts';
import { describeExit } from '../record/senders.ts';
import type { Foreign } from './protocol.ts';
import type { RunResult } from './run.ts';

export const NO_RUNNER =
  'No hook into Jest, Vitest, Mocha or node:test took effect. So the requests were raced in a second run, and ' +
  'findings name no test.';
const NOT_LOADED =
  "No Node process of the tests has loaded splitbrain's script. Let their command keep NODE_OPTIONS, or use " +
  '--record for tests in another language or in a container';
const NO_REQUEST =
  "No request reached a server of node:http or Fastify's inject in the tests. Name a command that runs API tests, " +
  'and keeps NODE_OPTIONS. For tests of a separate server, use --record';

export function explainRun(result: RunResult, { migrate, tests = '' }: RaceSettings): string[] {
  const { exit, outputFile, recorder, foreign, wasLoaded, hasRaced, missingTable } = result;
  if (foreign !== undefined) return [explainForeign(foreign, result, tests)];
  if (exit !== 0) {
    const when = hasRaced ? 'in every run' : 'with no copy sent';
    const remedy = migrate === undefined ? "; create the tables with --migrate '<command>'" : '';
    const hint =
      missingTable === undefined || recorder.writes > 0 ? '' : `PostgreSQL said: ${missingTable}${remedy}. `;
    return [
      `The tests' command ${describeExit(exit)} ${when}, so requests may be missing. ` +
        `${hint}Its output is in ${outputFile}`,
    ];
  }
  if (!wasLoaded) return [NOT_LOADED];
  if (recorder.requests === 0) return [NO_REQUEST];
  return recorder.writes === 0 ? [explainNoWrites(recorder)] : [];
}

function explainForeign(
  { kind, address, variables }: Foreign,
  { variables: given, hasRaced }: RunResult,
  command: string,
): string {
  const copies = hasRaced ? 'no further copies' : 'no copies';
  const lead = `The tests connect to ${kind} at ${address}, which splitbrain has not started, so it sent ${copies}.`;
  const url = kind === 'Redis' ? 'REDIS_URL' : 'DATABASE_URL';
  if (!given.includes(url))
    return `${lead} Name a target that has this database in \`uses\`, and sets ${variables.at(0) ?? url}`;
  const overwritten = variables.filter((name) => given.includes(name));
  if (overwritten.length > 0)
    return `${lead} Their script or an env file overwrites ${formatList(overwritten)}; let it keep a value that is set`;
  const name = variables.at(0);
  if (name === undefined) return `${lead} No variable has that address; make them read ${url}`;
  const port = kind === 'Redis' ? '${REDIS_URL##*:}' : '$PGPORT';
  const value = /port/i.test(name) ? port : `$${url}`;
  return `${lead} Set ${name}, as in: -- ${quoted(`${name}=${value} ${command}`)}`;
}
