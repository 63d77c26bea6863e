/** Builds what the judge sees of a search: runs, a profile that has learned from them, and experiments. */
import assert from 'node:assert/strict';
import { findFootprint } from '../../../../harness/databases/footprint.ts';
import { PROTOCOLS } from '../../../../harness/databases/wire.ts';
import { findReading, findReply } from '../../../../harness/databases/statements/decode.ts';
import { judge } from '../../../../harness/races/judge/judge.ts';
import { ProfileData } from '../../../../harness/races/profile/data.ts';
import { AppProfile } from '../../../../harness/races/profile/profile.ts';
import { compareEqualRuns } from '../../../../harness/races/search/repeat.ts';

const SERVICES = { postgres: 'db', redis: 'cache', http: 'payments' };
const BREAKPOINT = { service: 'db', occurrence: 1 };

let lastId = 1e9;
export const nextId = () => ++lastId;

const change = (table, before, after) => ({ kind: 'row', service: 'db', table, key: ['id'], before, after });
export const insert = (table, row = {}) => change(table, null, { id: nextId(), ...row });
export const remove = (table, row = {}) => change(table, { id: 1, ...row }, null);
export const update = (table, before, after) =>
  change(table, { id: 1, ...before }, { id: 1, ...before, ...after });
export const setKey = (table, key, value, expires = false) => ({
  ...change(table, null, { key, value, expires }),
  kind: 'key',
  service: 'cache',
  key: ['key'],
});
export const call = (table, body) => ({
  ...change(table, null, { body }),
  kind: 'call',
  service: 'payments',
  key: [],
});

/** An hour into the search. */
export const NOW = Math.round(performance.timeOrigin) + 3_600_000;

/**
 * `outcomes` is like `pay:ok cancel:refused`, with an optional message. Statements are `[by, text, outcome]`. `by` is
 * `job` for a job of the first request. A text is SQL, a POST, or a command after `redis `, and begins with `!` at the
 * breakpoint.
 */
export function run(outcomes, changes = [], statements = [], more = {}) {
  const parts = outcomes.split(' ').map((part) => part.split(':'));
  return {
    requests: parts.map(([name]) => name),
    outcomes: parts.map(([, type, message]) => ({ type, message })),
    results: parts.map(() => 'null'),
    changes,
    ids: [],
    span: [NOW, NOW + 10],
    sent: statements.map((statement, at) => ({ ...toStatement(statement), transaction: String(at) })),
    violations: [],
    ...more,
  };
}

export function toStatement([by, given, outcome = 'ok']) {
  const text = given.replace(/^!?(?:redis )?/, '');
  const wire = /^!?redis /.test(given) ? 'redis' : text.startsWith('POST') ? 'http' : 'postgres';
  const [service, protocol] = [SERVICES[wire], PROTOCOLS[wire]];
  const reading = findReading({ text }, wire);
  const tables = Object.fromEntries((reading.tables ?? []).map(([, name]) => [name, []]));
  const schema = protocol.isSql ? { tables, views: ['summary'], functions: [], triggered: [] } : undefined;
  const traits = protocol.readTraits(text, protocol.isSql ? text : undefined);
  const { template, pollName = template } = traits;
  return {
    by: by === 'job' ? 0 : by,
    isJob: by === 'job',
    isAtBreakpoint: given.startsWith('!'),
    role: 'work',
    atMs: NOW,
    pauseMs: 0,
    service,
    dataKind: protocol.dataKind,
    text,
    outcome,
    reply: findReply({ text, outcome }, wire),
    reading,
    traits,
    template,
    pollName,
    name: `${service} ${template}`,
    footprint: findFootprint({ reading, template }, protocol, schema),
  };
}

export const createProfile = (ignore = []) => new AppProfile(new ProfileData(ignore));

/** Each serial run is a function, so that it can be repeated with fresh ids. */
function learn(profile, makeRun) {
  const runs = [makeRun(), makeRun()];
  for (const serialRun of runs) profile.learnSerialRun(serialRun);
  assert.equal(compareEqualRuns(runs, profile), undefined);
  return makeRun();
}

/** Returns the arguments of `judge` for two requests at once, of which the first is held. */
export function preparePair(trial, makeOrders, makeFirst, makeSecond = makeFirst, profile = createProfile()) {
  const alone = [makeFirst, makeSecond].map((makeRun) => learn(profile, makeRun));
  const orders = makeOrders.map((makeRun) => learn(profile, makeRun));
  for (const order of orders) profile.bookkeeping.learnRefusal(order, alone);
  return [{ schedule: { order: [0, 1], breakpoint: BREAKPOINT }, trial, orders, alone }, profile];
}

/** The same for one request. Without a fault, it is held beside its own jobs. */
export function prepareSingle(fault, trial, makeAlone, profile = createProfile()) {
  const schedule = { order: [0], breakpoint: BREAKPOINT, fault };
  return [{ schedule, trial, orders: [], alone: [learn(profile, makeAlone)] }, profile];
}

export const judgeRuns = (...runs) => judge(...preparePair(...runs)).anomalies;

export const name = (anomaly) => anomaly && `${anomaly.severity}: ${anomaly.kind} [${anomaly.origin}]`;
