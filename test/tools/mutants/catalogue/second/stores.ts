/** Mistakes in the stores: abd-register, hash-ring, sharded-kv, dynamo-kv and cache. */
import type { Mistake } from '../mistake.ts';

export const mistakes: readonly Mistake[] = [
  {
    name: 'rewrite-drops-waiting-records',
    target: 'abd-register',
    mistake:
      'The journal empties its buffer after a rewrite, with the records that arrived during the rewrite.',
    breaks:
      'No acknowledged write is lost. A value reaches an owner during a rewrite, and is acknowledged but not ' +
      'written. That owner restarts, and forms a majority with an owner that missed the write.',
    patch: [
      {
        file: 'targets/lib/storage/journal.ts',
        find: 'rewrite(): Promise<void> {\n    this.#unwritten.clear();',
        replace: 'rewrite(): Promise<void> {',
      },
      {
        file: 'targets/lib/storage/journal.ts',
        find: 'if (compacted) await this.rewrite();',
        replace: 'if (compacted) await this.rewrite().then(() => this.#unwritten.clear());',
      },
    ],
    witness: '--nemesis kill,power,partition',
  },
  {
    name: 'unknown-key-gets-no-tombstone',
    target: 'abd-register',
    mistake: 'An owner acknowledges the delete of a key that it does not have, and stores no tombstone.',
    breaks:
      'Linearizable. Owners A and B have a value, and C has missed all writes of the key. B and C acknowledge a ' +
      'delete. A read that asks A and C returns the deleted value.',
    patch: [
      {
        file: 'targets/abd-register/replica.ts',
        find: 'if (!isNewer(versioned, this.get(key))) {',
        replace:
          'const hasNothingToDelete = versioned.value === null && !this.values.has(key);\n' +
          '    if (hasNothingToDelete || !isNewer(versioned, this.get(key))) {',
      },
    ],
    witness: '--workload read-write-delete --nemesis partition,kill,packets',
  },
  {
    name: 'progress-of-earlier-move-kept',
    target: 'hash-ring',
    mistake:
      'A leader skips the keys that an interrupted move has copied, even in a later change of members.',
    breaks:
      'Linearizable, also while data moves. A leader copies a key and loses its office, and its successor ends the ' +
      'change. The first node leads a later change, and skips the key. Two of the new owners can then lack its value.',
    patch: [
      {
        file: 'targets/hash-ring/store.ts',
        find: '#moved = 0;',
        replace:
          '#moved = 0;\n' +
          '  /** The keys that the move has copied. Another attempt need not read them again. */\n' +
          '  readonly #copied = new Set<string>();',
      },
      {
        file: 'targets/hash-ring/store.ts',
        find: '.then(() => unread.delete(key))',
        replace: '.then(() => this.#copied.add(key)).then(() => unread.delete(key))',
      },
      {
        file: 'targets/hash-ring/store.ts',
        find: 'this.#moved += keys.size;',
        replace: 'this.#moved += keys.size;\n    this.#copied.clear();',
      },
      {
        file: 'targets/hash-ring/store.ts',
        find: 'return new Map(all.sort(',
        replace: 'return new Map(all.filter(([key]) => !this.#copied.has(key)).sort(',
      },
    ],
    witness: '--nemesis membership,partition,pause',
  },
  {
    name: 'recovered-view-keeps-first-ring',
    target: 'hash-ring',
    mistake:
      'A node builds its ring from the first members, and not again when it has read its view from the disk.',
    breaks:
      'Linearizable. A node restarts after a change of members, and sends the current view to the first owners of a ' +
      'key. A former owner counts towards its majority, so a read through another node misses the write.',
    patch: [
      {
        file: 'targets/hash-ring/placement.ts',
        find: '});\n    this.#follow();',
        replace: '});',
      },
      {
        file: 'targets/hash-ring/placement.ts',
        find: 'this.#view = first;',
        replace: 'this.#view = first;\n    this.#follow();',
      },
    ],
    witness: '--nemesis membership,kill',
  },
  {
    name: 'piece-installed-twice',
    target: 'sharded-kv',
    mistake: 'Only the leader checks the offset of a piece of a shard, and the state machine does not.',
    breaks:
      'Linearizable, also while shards move. A new leader orders a piece that its predecessor has put into the log. ' +
      'Both copies count as arrived, so the group never asks for the next piece, and its keys are lost.',
    patch: [
      {
        file: 'targets/sharded-kv/shard-machine.ts',
        find: 'const isNeeded = this.needs(epoch, shard, offset);',
        replace: 'const isNeeded = epoch === this.#configuration.epoch && this.awaited.includes(shard);',
      },
    ],
    witness: '--nemesis kill,partition,packets',
  },
  {
    name: 'notices-end-before-shards-arrive',
    target: 'sharded-kv',
    mistake: 'The configuration group repeats its notice only until all groups have entered the epoch.',
    breaks:
      'Progress of a healthy majority. All groups report the new epoch, and the message with a shard is lost. Only ' +
      'a notice makes the new owner ask again, so the shard stays unavailable after the fault.',
    patch: [
      {
        file: 'targets/sharded-kv/configuration-group.ts',
        find: 'if (!this.isSettled()) this.announce();',
        replace:
          'const { exchange, groups } = this.context;\n' +
          '    const { epoch } = this.decided.configuration;\n' +
          '    const haveHeard =\n' +
          '      groups.every((group) => exchange.states.get(group)?.epoch === epoch) &&\n' +
          '      exchange.haveAdopted(this.log.membersIndex, groups);\n' +
          '    if (!haveHeard) this.announce();',
      },
      {
        file: 'targets/sharded-kv/configuration-group.ts',
        find: 'else if (rotateMs > 0 &&',
        replace: 'else if (this.isSettled() && rotateMs > 0 &&',
      },
    ],
    witness: '--nemesis packets,partition,connections',
  },
  {
    name: 'strict-quorum-counts-joiner',
    target: 'dynamo-kv',
    mistake: 'A coordinator refuses strict requests while a node leaves, but not while a node joins.',
    breaks:
      'A strict read sees every strict write that ended before it. Owners A and B confirm a write that C misses. ' +
      'D joins and takes the place of B. C and D answer a strict read before they have fetched the key.',
    patch: [
      {
        file: 'targets/dynamo-kv/coordinator.ts',
        find: "import { isSettled } from './view.ts';",
        replace: "import { isSettled, leaversOf } from './view.ts';",
      },
      {
        file: 'targets/dynamo-kv/coordinator.ts',
        find: 'if (isStrict && !isSettled(view))',
        replace: 'if (isStrict && !isSettled(view) && leaversOf(view, this.deps.replica.ring).length > 0)',
      },
    ],
    witness: '--workload strict-quorums --nemesis membership,partition,kill',
  },
  {
    name: 'unanswered-comparison-is-equal',
    target: 'dynamo-kv',
    mistake: 'A comparison of Merkle trees that gets no answer counts as one that has found no difference.',
    breaks:
      'A value stays deleted when its tombstone is forgotten. An owner is cut off from the other two and misses a ' +
      'strict delete, but a fourth node hears all of them and ends seven rounds. The tombstone is forgotten, and ' +
      'the value comes back after the partition.',
    patch: [
      {
        file: 'targets/dynamo-kv/anti-entropy.ts',
        find: 'if (answer === undefined) return false;\n    const { keys, parts = [] } = answer;',
        replace: 'const { keys, parts = [] }: Compared = answer ?? {};',
      },
    ],
    witness: '--workload strict-quorums --nemesis partition',
  },
  {
    name: 'second-change-refreshes-stale-value',
    target: 'cache',
    mistake:
      'Each invalidation restarts the time for which a replaced value may be served, not only the first.',
    breaks:
      'Bounded staleness. A cached key is written at the store, and again over a second later, with no fill in ' +
      'between. One client then gets the token, and the next one gets the value from before both writes.',
    patch: [
      {
        file: 'targets/cache/entries.ts',
        find: 'latestAt: this.latestAt(copy), isReplaced: true',
        replace: 'latestAt: Math.max(copy.latestAt, this.#heardAt), isReplaced: true',
      },
    ],
    witness: '--nemesis clients,pause,partition,slow-link',
  },
  {
    name: 'write-through-leases-late',
    target: 'cache',
    mistake: 'A cache server takes the lease for a write when the store has answered, not before it asks.',
    breaks:
      'Bounded staleness. The answer to a write through the cache is delayed. Meanwhile the key is written again ' +
      'at the store, and that invalidation arrives. The server then keeps the older value as fresh.',
    patch: [
      {
        file: 'targets/cache/server.ts',
        find: 'const token = this.#entries.lease(name);',
        replace: '',
      },
      {
        file: 'targets/cache/server.ts',
        find: 'this.#entries.fill(name, token, row, ttlMs);',
        replace: 'this.#entries.fill(name, this.#entries.lease(name), row, ttlMs);',
      },
    ],
    witness: '--nemesis packets,slow-link',
  },
];
