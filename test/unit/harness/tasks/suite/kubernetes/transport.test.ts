/** Results on their way through a pod's log: whole, damaged, and too large. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { encodeFrame } from '../../../../../../harness/tasks/suite/kubernetes/frames.ts';
import { Receiver } from '../../../../../../harness/tasks/suite/kubernetes/receiver.ts';
import { findJournals, readJournal } from '../../../../../../harness/suite/journal.ts';
import { temporaryDirectory } from '../../../../../support/e2e/cli.ts';
import { Shard } from './shard.ts';

describe('results in the log of a pod', () => {
  let scratch: ReturnType<typeof temporaryDirectory>;
  let stores = 0;
  beforeEach(() => (scratch = temporaryDirectory()));
  afterEach(() => scratch.remove());
  const newStore = (): string => join(scratch.path, `store-${stores++}`);

  function receive(...readings: string[][]): { receiver: Receiver; store: string } {
    const store = newStore();
    const receiver = new Receiver(store);
    for (const lines of readings) {
      receiver.rewind();
      for (const line of lines) receiver.take(line.trimEnd());
    }
    receiver.salvage();
    return { receiver, store };
  }
  const journalIn = (store: string) => readJournal(findJournals(store)[0]);

  it('should arrive byte for byte and once, however often the log is read, and without links', () => {
    const disk = randomBytes(5000);
    const shard = new Shard(newStore()).run(true, { 'report.html': 'fine' });
    symlinkSync(import.meta.filename, join(shard.store, 'a/run-0/link'));
    const log = shard.run(false, { 'repro.json': '{"é":1}', 'nodes/n1/disk': disk }).end(1);
    const { receiver, store } = receive(log.slice(0, 2), ['a warning', ...log], log);
    assert.equal(receiver.isWhole, true);
    assert.deepEqual(readFileSync(findJournals(store)[0]), readFileSync(findJournals(shard.store)[0]));
    assert.deepEqual(readFileSync(join(store, 'a/run-1/nodes/n1/disk')), disk);
    assert.equal(readFileSync(join(store, 'a/run-1/repro.json'), 'utf8'), '{"é":1}');
    assert.deepEqual(readdirSync(join(store, 'a/run-0')), ['report.html']);
  });

  it("should have a node's log, but not its data", () => {
    const files = { 'nodes/n1/node.log': 'started', 'nodes/n1/data/settings': 'hunter2' };
    const { store } = receive(new Shard(newStore()).run(false, files).end(1));
    assert.deepEqual(readdirSync(join(store, 'a/run-0/nodes/n1')), ['node.log']);
  });

  it('should have a failure and its files before the pod ends', () => {
    const { store } = receive(new Shard(newStore()).run(false, { 'repro.json': '{}' }).log);
    assert.equal(journalIn(store).lines[0].valid, false);
    assert.ok(existsSync(join(store, 'a/run-0/repro.json')));
  });

  it('should not be whole with any line lost, cut or changed, until the log is read again', () => {
    const log = new Shard(newStore()).run(true).run(false, { 'repro.json': '{}' }).end(1);
    for (const [place, line] of log.entries()) {
      const middle = line.length - 12;
      const changed = line.slice(0, middle) + (line[middle] === 'A' ? 'B' : 'A') + line.slice(middle + 1);
      for (const damage of [[], [line.slice(0, middle)], [line.slice(5)], [changed]]) {
        const damaged = log.toSpliced(place, 1, ...damage);
        assert.equal(receive(damaged).receiver.isWhole, false);
        assert.equal(receive(damaged, log).receiver.isWhole, true);
      }
    }
  });

  it('should keep a violation that lies behind a gap', () => {
    const { store } = receive(new Shard(newStore()).run(true).run(false).end(1).toSpliced(1, 1));
    const { lines, end } = journalIn(store);
    assert.deepEqual([lines.map(({ valid }) => valid), end], [[false], undefined]);
  });

  it('should write no file outside the store', () => {
    const written = (path: string): number => {
      const body = Buffer.from('x');
      receive([encodeFrame({ number: 0, head: { kind: 'run', files: [{ path, bytes: 1 }] }, body })]);
      receive([encodeFrame({ number: 0, head: { kind: 'journal', path }, body })]);
      return readdirSync(scratch.path).length;
    };
    for (const path of ['../out', 'a/../../out', join(scratch.path, 'out'), '..\\out', 'C:out', ''])
      assert.equal(written(path), 0, path);
    assert.equal(written('a/..in'), 2);
  });

  it('should stay within the log, and give its room to reports of failures first', () => {
    const limit = 100_000;
    const shard = new Shard(newStore(), limit);
    for (let run = 0; run < 5; run++) shard.run(true, { 'history.jsonl': randomBytes(20_000) });
    shard.run(false, { 'report.html': 'why', 'history.jsonl': randomBytes(limit) });
    const { receiver, store } = receive(shard.end(1));
    assert.ok(shard.log.join('').length < limit);
    assert.deepEqual(readdirSync(join(store, 'a/run-5')), ['report.html']);
    assert.deepEqual(readdirSync(join(store, 'a')), ['run-0', 'run-1', 'run-2', 'run-5']);
    assert.deepEqual([receiver.end.leftOut, journalIn(store).end.lines], [3, 6]);
  });

  it('should gather the passes of a long journal, but no failure, and be full before the log is', () => {
    const shard = new Shard(newStore(), 10_000);
    for (let run = 0; run < 30; run++) shard.run(true);
    assert.ok(shard.log.length < 10);
    assert.equal(receive(shard.run(false).log).receiver.counts.runs, 31);
    assert.equal(shard.sender.isFull, false);
    for (let run = 0; run < 100 && !shard.sender.isFull; run++) shard.run(false);
    assert.ok(shard.end(2).join('').length < 10_000);
  });
});
