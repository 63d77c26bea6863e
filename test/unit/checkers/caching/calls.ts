/** Histories of a cache whose store is n1, with times in milliseconds. */
export const cache = { store: 'n1', ttlOf: () => 2000, leaseMs: 300, maxStalenessMs: 1000 };

let processes = 0;

export function call(from, to, f, node, type = 'ok') {
  const base = { process: processes++, f, key: 'x', value: null };
  return [
    { ...base, time: from, type: 'invoke' },
    { ...base, time: to, type, node },
  ];
}

export const miss = (from, to = from + 50) => call(from, to, 'get', 'n1');
export const hit = (from, to = from + 1) => call(from, to, 'get', 'n2');

export function fault(from, to) {
  const entry = (time, f, value) => ({ time, process: 'nemesis', type: 'info', f, value });
  return [
    entry(from, 'start-kill', { id: 0 }),
    entry(from, 'start-kill', 'killed'),
    entry(to, 'stop-kill', { id: 0 }),
    entry(to, 'stop-kill', 'healed'),
  ];
}

/** The verdict on these calls. A checker applies exactly if it has a verdict. */
export function verdictOf(checker, ...calls) {
  const history = calls
    .flat()
    .sort((a, b) => a.time - b.time)
    .map((entry, index) => ({ ...entry, index, time: entry.time * 1e6 }));
  const { valid } = checker.check(history, { logs: {}, timeoutMs: 1000 });
  return checker.applies(history) === (valid !== 'unknown') ? valid : 'applies wrongly';
}
