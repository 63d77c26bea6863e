/** Builds what the judge sees of a run. */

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

/** `outcomes` is like `pay:ok cancel:refused`, with an optional message. Statements are `[by, text, outcome]`. */
export function run(outcomes, changes = [], statements = []) {
  const parts = outcomes.split(' ').map((part) => part.split(':'));
  return {
    requests: parts.map(([name]) => name),
    outcomes: parts.map(([, type, message]) => ({ type, message })),
    changes,
    statements: statements.map(([by, text, outcome = '']) => ({
      by,
      instance: 'a',
      service: 'db',
      text,
      outcome,
    })),
  };
}
