/** Builds what the judge sees of a run. */
import assert from 'node:assert/strict';
import { findReading } from '../../../../../harness/external/statements/decode.ts';
import { findFootprint } from '../../../../../harness/races/footprint.ts';
import { Bookkeeping } from '../../../../../harness/races/judge/bookkeeping.ts';
import { judgeSchedule } from '../../../../../harness/races/judge/judge.ts';
import { Noise } from '../../../../../harness/races/judge/noise.ts';

let lastId = 1e9;
export const nextId = () => ++lastId;

const change = (table, before, after) => ({ service: 'db', table, key: ['id'], before, after });
export const insert = (table, row = {}) => change(table, null, { id: nextId(), ...row });
export const remove = (table, row = {}) => change(table, { id: 1, ...row }, null);
export const update = (table, before, after) =>
  change(table, { id: 1, ...before }, { id: 1, ...before, ...after });
export const setKey = (table, key, value, expires = false) => ({
  ...change(table, null, { key, value, expires }),
  service: 'cache',
  key: ['key'],
});
export const call = (table, body) => ({ ...change(table, null, { body }), service: 'payments', key: [] });

/** An hour into the search. */
export const NOW = Math.round(performance.timeOrigin) + 3_600_000;

/**
 * `outcomes` is like `pay:ok cancel:refused`, with an optional message. Statements are `[by, text, outcome]`, and the
 * one that is held or broken begins with `!`. `by` is `job` for a job of the first request.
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
    sent: statements.map(toStatement),
    ...more,
  };
}

function toStatement([by, given, outcome = 'ok']) {
  const text = given.replace(/^!/, '');
  const [service, wire] = text.startsWith('POST') ? ['payments', 'http'] : ['db', 'postgres'];
  const reading = findReading({ text }, wire);
  const tables = Object.fromEntries((reading.tables ?? []).map(([, name]) => [name, []]));
  const schema = wire === 'http' ? undefined : { tables, views: [], functions: [], triggered: [] };
  const template = text.toLowerCase().replaceAll('(', ' (');
  const footprint = findFootprint({ wire, reading, template, outcome }, schema);
  const isLate = by === 'job';
  return { by: isLate ? 0 : by, isLate, service, template, isCued: text !== given, footprint };
}

export function createKnowledge(ignore) {
  const noise = new Noise(ignore);
  return { noise, bookkeeping: new Bookkeeping(noise) };
}

/** Each serial run is a function, so that it can be repeated with fresh ids. */
export function judgeAll(trial, orders, first, second = first, knowledge = createKnowledge()) {
  for (const make of [first, second, ...orders])
    assert.equal(knowledge.noise.compare([make(), make()]), undefined);
  const serial = { orders: orders.map((make) => make()), alone: [first(), second()] };
  for (const order of serial.orders) knowledge.bookkeeping.learnRefusal(order, serial.alone);
  return judgeSchedule(trial, serial, knowledge);
}

export const name = (anomaly) => anomaly && `${anomaly.severity}: ${anomaly.kind} [${anomaly.origin}]`;
