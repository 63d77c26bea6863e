/** `splitbrain check` on the same histories in every format. The histories are easy, so reading takes most time. */
import { appendFileSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { FormatName } from '../../../../harness/history/formats/read.ts';
import { formatHistory } from '../../../unit/harness/history/writers.ts';
import type { History, Operation } from '../../../../harness/history/operation.ts';
import { recordHistory } from '../../../unit/checkers/isolation/clients.ts';
import type { Benchmark, Measurement } from '../benchmark.ts';
import { packagedCommand, runInTurns } from './commands.ts';
import { makeHistory } from './histories.ts';
import { kvSubject, registerSubject } from './registers.ts';

const SIZES = [
  { operations: 10_000, rounds: 5 },
  { operations: 1_000_000, rounds: 1 },
];
/** Entries are written in batches, because the text of a large history does not fit into a string. */
const BATCH = 10_000;
const seed = 'reading';

type Write = (path: string, history: History) => void;

function byEntry(text: (entry: Operation) => string, [open, between, close] = ['', '\n', '\n']): Write {
  return (path, history) => {
    for (let at = 0; at < history.length; at += BATCH) {
      appendFileSync(
        path,
        (at === 0 ? open : between) +
          history
            .slice(at, at + BATCH)
            .map(text)
            .join(between),
      );
    }
    appendFileSync(path, close);
  };
}

const whole =
  (format: FormatName): Write =>
  (path, history) =>
    writeFileSync(path, formatHistory(history, format));
const spaced = (entry: object): string => JSON.stringify(entry).replaceAll(/[,:]/g, '$& ');

/** The forms that hold any history. */
const FORMS: Readonly<Record<string, Write>> = {
  jsonl: byEntry((entry) => JSON.stringify(entry)),
  'JSON lines, no times': byEntry(({ type, f, key, value, process }) =>
    spaced({ type, f, key, value, process }),
  ),
  'JSON on one line': byEntry(spaced, ['[', ', ', ']']),
  'JSON, indented': byEntry((entry) => JSON.stringify(entry, null, 1), ['[\n', ',\n', '\n]\n']),
  EDN: byEntry((entry) =>
    formatHistory([entry], 'jepsen-edn').replace(':index 0', `:index ${entry.index}`).trimEnd(),
  ),
};

interface Workload {
  readonly name: string;
  readonly args: readonly string[];
  readonly make: (operations: number) => History;
  readonly forms: typeof FORMS;
}

function transactional(transactions: number, registers: boolean): History {
  const shape = { clients: 20, stepsMin: 4, stepsMax: 4, keys: 10_000, crashes: 0, aborts: 0 };
  return [...recordHistory({ ...shape, transactions, registers, seed })];
}

/** Porcupine's format holds only strings. */
function withStrings(entry: Operation): Operation {
  const { key, value } = entry;
  return {
    ...entry,
    key: `k${JSON.stringify(key)}`,
    value: value === null ? null : `v${JSON.stringify(value)}`,
  };
}

const WORKLOADS: readonly Workload[] = [
  {
    name: 'register',
    args: ['--model', 'cas-register'],
    make: (operations) => makeHistory(registerSubject(), { operations, clients: 5, seed }),
    forms: { ...FORMS, 'etcd-log': whole('etcd-log') },
  },
  {
    name: 'kv',
    args: ['--model', 'kv', '--init', 'null'],
    make: (operations) => makeHistory(kvSubject(1000), { operations, clients: 50, seed }).map(withStrings),
    forms: { ...FORMS, 'porcupine-kv': whole('porcupine-kv') },
  },
  { name: 'list-append', args: [], make: (count) => transactional(count, false), forms: FORMS },
  {
    name: 'rw-register',
    args: ['--consistency', 'read-committed'],
    make: (count) => transactional(count, true),
    forms: { ...FORMS, plume: whole('plume') },
  },
];

function measureForms(
  { name, args, make, forms }: Workload,
  operations: number,
  rounds: number,
): Measurement[] {
  const history = make(operations);
  return Object.entries(forms).map(([form, write]) => {
    const directory = mkdtempSync(join(tmpdir(), 'splitbrain-bench-'));
    const path = join(directory, 'history');
    try {
      write(path, history);
      const [{ ms, peakMiB, code }] = runInTurns([[...packagedCommand(), 'check', path, ...args]], rounds);
      return {
        name: `${name}, ${operations.toLocaleString('en')}, ${form}`,
        operations,
        ms,
        peakMiB,
        outcome: `${(statSync(path).size / 1e6).toFixed(1)} MB`,
        ...(code !== 0 && { wrong: `exit code ${String(code)}` }),
      };
    } finally {
      rmSync(directory, { recursive: true });
    }
  });
}

export const reading: Benchmark = {
  name: 'reading',
  run: () =>
    SIZES.flatMap(({ operations, rounds }) =>
      WORKLOADS.flatMap((each) => measureForms(each, operations, rounds)),
    ),
};
