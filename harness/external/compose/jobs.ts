/**
 * Guesses which services are jobs, which run once and exit. Faults are planned before anything starts, so the guess can
 * use only the file. A missing port and a missing `restart` are not enough, because replicas and workers often lack
 * both. A wrong guess is reported: a job that keeps running gets a note, and a node that exits fails the run.
 */
import { readCommand, readRestartPolicy } from './container.ts';
import { listedPorts } from './network.ts';
import type { Service } from './project.ts';

const anyOf = (words: string): RegExp =>
  new RegExp(`(?<![a-z])(?:${words.trim().split(/\s+/).join('|')})(?![a-z])`, 'i');

const JOB_WORD =
  anyOf(`init(?:db|iali[sz]er?|iate)? set-?up bootstrap migrat(?:e|or|ions?) seeder seed(?!s|[-_]?\\d)
  job once one-?shot create[a-z]* provision(?:er|ing)? configur(?:e|ator) prepare populate fixtures flyway liquibase`);
const SERVER_WORD = anyOf('serve server service daemon worker consumer runner replica node api');
/** Programs that do one thing and end. */
const TOOL =
  anyOf(`true exit echo printf touch mkdir cp chown chmod openssl curl wget psql mysql mongo mongosh cqlsh
  redis-cli etcdctl kafka-topics rpk mc aws alembic`);
/** Signs that a command goes on for ever. */
const ENDLESS = /\bwhile (?:true|:)|\btail -f|\bsleep (?:inf|\d{3}|\d+[mhd])/;

export function seemsToEnd(service: Service): boolean {
  if (listedPorts(service).size > 0) return false;
  if (service.fields.text('restart') === 'no' && service.needs.length > 0) return true;
  return (
    service.ids.length === 1 && service.fields.get('healthcheck') === undefined && soundsLikeJob(service)
  );
}

export function soundsLikeJob(service: Service): boolean {
  const script = readCommand(service).join(' ');
  if (readRestartPolicy(service) === 'always' || SERVER_WORD.test(service.name) || ENDLESS.test(script))
    return false;
  const last = script.split(/&&|[;\n]/).findLast((command) => command.trim() !== '') ?? '';
  const lastWords = last
    .trim()
    .replace(/^\S*sh -\w*c\s+/, '')
    .split(/\s+/);
  const [program] = lastWords;
  // The value of an option, as in `--initial-cluster` or `--seed n1`, says nothing about the program.
  const words = lastWords.join(' ').replace(/ --\S+(?: [^-]\S*)?/g, '');
  return JOB_WORD.test(service.name) || program === 'sleep' || TOOL.test(program) || JOB_WORD.test(words);
}
