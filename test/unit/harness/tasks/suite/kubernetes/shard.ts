/** A shard without a suite: a journal of one entry, and the log into which a sender writes it. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Sender } from '../../../../../../harness/tasks/suite/kubernetes/sender.ts';
import { JournalWriter, type RunLine } from '../../../../../../harness/suite/journal.ts';

export class Shard {
  readonly log: string[] = [];
  readonly journal: JournalWriter;
  readonly sender: Sender;
  readonly store: string;

  constructor(store: string, logBytes?: number) {
    this.store = store;
    this.sender = new Sender(store, (line) => this.log.push(line), logBytes);
    this.journal = new JournalWriter(store, {
      shard: { index: 1, count: 1 },
      plan: 'digest',
      seed: '1',
      seedFrom: 'given',
      leftOut: 0,
      oldFailures: 'block',
      known: [],
      entries: [
        {
          name: 'a',
          kind: 'test',
          target: 'a',
          targetName: 'a',
          runtime: 'sim',
          claims: [],
          requires: [],
        },
      ],
    });
    this.sender.sendNew();
  }

  /** Adds a run, and gives the sender a turn. */
  run(valid: boolean, files?: Readonly<Record<string, string | Buffer>>): this {
    const run = this.journal.lines.length;
    const directory = files && `a/run-${run}`;
    for (const [name, content] of Object.entries(files ?? {})) {
      const file = join(this.store, directory, name);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, content);
    }
    const failures = valid ? undefined : ['linearizable: stale read'];
    const facts = { run, seed: String(run), ms: 1, valid, failures, workload: 'kv', families: [], directory };
    this.journal.add({ line: 'run', entry: 0, shown: { met: ['run'] }, ...facts } as RunLine);
    this.sender.sendNew();
    return this;
  }

  /** Returns the log. The journal of a pod that exits with more than 2 is cut off. */
  end(code = 0): string[] {
    if (code <= 2) this.journal.close([0]);
    this.sender.end(code);
    return this.log;
  }
}
