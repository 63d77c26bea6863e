/**
 * Parses the requests of clients. Every replica applies a command, so a malformed one must never reach the log. An
 * unknown field is refused too: a job with a misspelt "after" would otherwise start too early.
 */
import type { Spec } from '../../checkers/computation/scheduler/records.ts';
import type { Json, JsonObject } from '../../harness/base/json.ts';
import { Refusal } from '../../harness/node/program.ts';
import { count, flag, natural, between, type Setting } from '../lib/options.ts';
import type { QueueCommand } from './commands.ts';
import { nextOccurrence } from './cron.ts';
import type { QueueQuery } from './machine.ts';
import { shortened } from '../lib/user-values.ts';
import { findFlaw } from './values.ts';

const NAME_LENGTH_MAX = 200;
const ERROR_LENGTH_MAX = 1000;
const DAY_MS = 86_400_000;

const anything: Setting = { expected: 'JSON', accepts: () => true };
const text: Setting = { expected: 'a string', accepts: (value) => typeof value === 'string' };
const shortText: Setting = {
  expected: `a string of 1 to ${NAME_LENGTH_MAX} characters`,
  accepts: (value) => typeof value === 'string' && value !== '' && value.length <= NAME_LENGTH_MAX,
};
const texts: Setting = {
  expected: 'a list of ids',
  accepts: (value) => Array.isArray(value) && (value as readonly Json[]).every(text.accepts),
};
const newId: Setting = {
  expected: `${shortText.expected} without "@", which is reserved for the IDs of scheduled jobs`,
  accepts: (value) => shortText.accepts(value) && !(value as string).includes('@'),
};

/** Reads one field of a request. A field without a default is required. */
type Field = <Value extends Json>(name: string, setting: Setting, otherwise?: Value) => Value;

/** Parses a body, and refuses the fields that `parse` did not ask for. */
export function parsed<Request>(body: JsonObject, parse: (field: Field) => Request): Request {
  const known: string[] = [];
  const request = parse(<Value extends Json>(name: string, setting: Setting, otherwise?: Value): Value => {
    known.push(name);
    const { [name]: value = null } = body;
    if (value === null && otherwise !== undefined) return otherwise;
    if (!setting.accepts(value)) throw new Refusal(`bad-request: "${name}" must be ${setting.expected}`);
    const flaw = findFlaw(value);
    if (flaw !== undefined) throw new Refusal(`bad-request: "${name}" must not contain ${flaw}`);
    return value as Value;
  });
  const stray = Object.keys(body).find((name) => !known.includes(name));
  if (stray === undefined) return request;
  const fields = known.join(', ') || 'none';
  throw new Refusal(
    `bad-request: there is no field ${JSON.stringify(shortened(stray, NAME_LENGTH_MAX))}; ` +
      `this request accepts ${fields}`,
  );
}

function specOf(field: Field, functions: readonly string[]): Spec {
  const knownFunction: Setting = {
    expected: `one of ${functions.join(', ')}`,
    accepts: (value) => functions.some((name) => name === value),
  };
  return {
    input: field('input', anything, null),
    function: field('function', knownFunction, null),
    deadlineMs: field('deadlineMs', between(1, DAY_MS), 5000),
    priority: field('priority', between(-1_000_000, 1_000_000), 0),
    visibilityMs: field('visibilityMs', between(10, DAY_MS), 30_000),
    attemptsMax: field('attemptsMax', between(1, 100), 3),
    backoffMs: field('backoffMs', natural, 1000),
    backoffMsMax: field('backoffMsMax', natural, DAY_MS),
    after: [],
    at: 0,
    delayMs: 0,
  };
}

function parseCron(field: Field): string {
  const cron = field<string>('cron', shortText);
  if (nextOccurrence(cron, 0) === null) throw new Refusal('bad-request: "cron" must name a date that exists');
  return cron;
}

function attemptOf(field: Field): { readonly id: string; readonly attempt: number } {
  return { id: field('id', text), attempt: field('attempt', count) };
}

export const COMMANDS: Readonly<
  Record<string, (field: Field, functions: readonly string[]) => QueueCommand>
> = {
  submit: (field, functions) => ({
    f: 'submit',
    id: field('id', newId),
    spec: {
      ...specOf(field, functions),
      after: field('after', texts, []),
      at: field('at', natural, 0),
      delayMs: field('delayMs', natural, 0),
    },
  }),
  schedule: (field, functions) => ({
    f: 'schedule',
    id: field('id', newId),
    rule: { cron: parseCron(field), times: field('times', count, null), spec: specOf(field, functions) },
  }),
  unschedule: (field) => ({ f: 'unschedule', id: field('id', text) }),
  cancel: (field) => ({ f: 'cancel', id: field('id', text) }),
  retry: (field) => ({ f: 'retry', id: field('id', text) }),
  take: (field) => ({
    f: 'take',
    token: field('token', shortText, null),
    functions: field('functions', flag, false),
  }),
  extend: (field) => ({ f: 'extend', ...attemptOf(field) }),
  ack: (field) => ({ f: 'ack', ...attemptOf(field), effect: field('effect', anything, null) }),
  fail: (field) => ({
    f: 'fail',
    ...attemptOf(field),
    error: shortened(field('error', text, 'the worker gave no reason'), ERROR_LENGTH_MAX),
  }),
};

export const QUERIES: Readonly<Record<string, (field: Field) => QueueQuery>> = {
  job: (field) => ({ f: 'job', id: field('id', text) }),
  jobs: (field) => ({ f: 'jobs', from: field('from', natural, 0) }),
  'dead-letters': (field) => ({ f: 'dead-letters', from: field('from', natural, 0) }),
  schedules: (field) => ({ f: 'schedules', from: field('from', natural, 0) }),
  summary: () => ({ f: 'summary' }),
};
