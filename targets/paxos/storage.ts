/**
 * An acceptor's file (Paxos Made Simple, section 2.5): for each instance, the highest ballot it promised and
 * the highest-numbered proposal it accepted. The proposer needs no file, because it promises each of its
 * ballots to itself first.
 *
 * Changes take effect in memory at once, and the journal writes them in the background (lib/storage/journal.ts).
 */
import { equal, isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeDisk } from '../../harness/node/program.ts';
import { NO_BALLOT, type Ballot } from '../lib/replicated-log/ballots.ts';
import { Journal, readJournal, type JournalContents } from '../lib/storage/journal.ts';
import { bytesOf } from '../lib/sizes.ts';
import { natural } from '../lib/replicated-log/messages.ts';
import { unknownRecord } from '../lib/storage/record.ts';
import { isProposal, type Proposal } from './messages.ts';

export const JOURNAL_FILE = 'paxos.log';
/** There is no snapshot. At each start, and when it is long, the journal is rewritten with one record per instance. */
const FILES = { log: JOURNAL_FILE, snapshot: 'paxos.snapshot' };

export interface Acceptance {
  promised: Ballot;
  accepted: Proposal | null;
}

export class Storage {
  readonly tornBytes: number;
  readonly #acceptances = new Map<string, Acceptance>();
  readonly #journal: Journal;
  readonly #journalBytes: number;
  /** The state that a restart would find, for assertions. */
  readonly #durable = new Map<string, Readonly<Acceptance>>();
  /** The size of each instance as it was last saved, and the sum. */
  readonly #sizes = new Map<string, number>();
  #bytes = 0;

  private constructor(disk: NodeDisk, { records, tornBytes }: JournalContents, journalBytes: number) {
    this.#journalBytes = journalBytes;
    this.tornBytes = tornBytes;
    this.#journal = new Journal(disk, FILES, () => this.#checkedImage(disk));
    for (const record of records) this.#replay(record);
  }

  /** Reads the disk. Throws a CorruptFileError for damage that a crash cannot cause. */
  static async open(disk: NodeDisk, journalBytes: number): Promise<Storage> {
    const storage = new Storage(disk, await readJournal(disk, FILES), journalBytes);
    sometimes(storage.tornBytes > 0, 'recovery drops a torn write');
    await storage.#journal.rewrite();
    return storage;
  }

  get size(): number {
    return this.#acceptances.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The state for an instance. The acceptor changes it in place, and then calls `save`. */
  at(instance: string): Acceptance {
    return this.#acceptances.getOrInsertComputed(instance, () => ({ promised: NO_BALLOT, accepted: null }));
  }

  durableAt(instance: string): Readonly<Acceptance> {
    return this.#durable.get(instance) ?? { promised: NO_BALLOT, accepted: null };
  }

  save(instance: string): void {
    this.#measure(instance);
    const record = recordOf(instance, this.at(instance));
    this.#journal.record(record);
    this.whenDurable(() => this.#noteDurable(...parseRecord(record)));
    if (this.#journal.hasGrownBy(this.#journalBytes)) this.#journal.shorten();
  }

  #noteDurable(instance: string, acceptance: Acceptance): void {
    const before = this.durableAt(instance);
    const ballotOf = ({ accepted }: Acceptance): Ballot => accepted?.ballot ?? NO_BALLOT;
    always(acceptance.promised >= Math.max(before.promised, ballotOf(acceptance)), 'promises only rise', {
      instance,
    });
    always(ballotOf(acceptance) >= ballotOf(before), 'accepted ballots only rise', { instance });
    this.#durable.set(instance, { ...acceptance });
  }

  whenDurable(run: () => void): void {
    this.#journal.whenDurable(run);
  }

  #measure(instance: string): void {
    const bytes = instance.length + bytesOf(this.at(instance).accepted);
    this.#bytes += bytes - (this.#sizes.get(instance) ?? 0);
    this.#sizes.set(instance, bytes);
  }

  #checkedImage(disk: NodeDisk): Json[] {
    const records = [...this.#image()];
    const restored = new Storage(disk, { records, saved: undefined, tornBytes: 0 }, this.#journalBytes);
    const isSame = [...this.#acceptances].every(([instance, acceptance]) =>
      equal({ ...acceptance }, { ...restored.at(instance) }),
    );
    always(isSame, 'a new journal restores every promise and accepted proposal');
    return records;
  }

  *#image(): Iterable<Json> {
    for (const [instance, acceptance] of this.#acceptances) yield recordOf(instance, acceptance);
  }

  #replay(record: Json): void {
    const [instance, acceptance] = parseRecord(record);
    this.#acceptances.set(instance, acceptance);
    this.#measure(instance);
    this.#noteDurable(instance, acceptance);
  }
}

function parseRecord(record: Json): [instance: string, Acceptance] {
  if (isJsonObject(record) && typeof record.instance === 'string' && natural(record.promised)) {
    const { instance, promised, accepted } = record;
    if (accepted === null || isProposal(accepted)) return [instance, { promised, accepted }];
  }
  throw unknownRecord(JOURNAL_FILE, record);
}

function recordOf(instance: string, { promised, accepted }: Acceptance): JsonObject {
  return { instance, promised, accepted };
}
