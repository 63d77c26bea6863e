/**
 * Adds to a statement from a database proxy its tables, its transaction and its role. Each statement passes through
 * here when it arrives, and again with each update until it has ended.
 */
import type { TracedStatement } from '../../cluster/application.ts';
import { findFootprint } from '../../databases/footprint.ts';
import type { WireProtocol } from '../../databases/protocol.ts';
import type { ChangeLog } from '../../external/change-log.ts';
import {
  type ClassifiedStatement,
  type SentStatement,
  digestReply,
  isRead,
  toConnectionKey,
  toStatementKey,
} from '../observation/statement.ts';
import type { AppProfile } from '../profile/profile.ts';

interface Arrival {
  readonly service: string;
  readonly protocol: WireProtocol;
  readonly currentTurn: number | undefined;
  /** The statement as it was classified before, if this is an update. */
  readonly earlierVersion: ClassifiedStatement | undefined;
}

export class Classifier {
  readonly #log: ChangeLog;
  readonly #profile: AppProfile;
  /** The latest transaction of each connection, by `toConnectionKey`. */
  readonly #transactionsByConnection = new Map<string, string>();
  /** The sender, template and reply of each claim that has only read, since the last work. */
  readonly #recentReadClaims = new Set<string>();

  constructor(log: ChangeLog, profile: AppProfile) {
    this.#log = log;
    this.#profile = profile;
  }

  /** Extends the traced object in place. Copies would slow down a request with hundreds of statements. */
  classify(traced: TracedStatement, arrival: Arrival): ClassifiedStatement {
    const { service, protocol, currentTurn, earlierVersion } = arrival;
    const transaction = this.#assignTransaction(traced, arrival);
    // A statement keeps the turn in which it was first seen. But a waiting poll gets the turn in which it finds a job.
    const keepsTurn = earlierVersion !== undefined && earlierVersion.role !== 'idle';
    const sent = Object.assign(traced, {
      service,
      name: `${service} ${traced.template}`,
      dataKind: protocol.dataKind,
      footprint: findFootprint(traced, protocol, this.#log.sql.get(service)?.schema),
      turn: keepsTurn ? earlierVersion.turn : currentTurn,
      transaction,
    });
    const role = this.#assignRole(sent);
    return Object.assign(sent, { role, poll: this.#profile.idle.registerPoll(sent) });
  }

  forgetTransactions(): void {
    this.#transactionsByConnection.clear();
  }

  /** Returns the id of the statement's transaction, which is the key of the transaction's first statement. */
  #assignTransaction({ id, connection, continues }: TracedStatement, arrival: Arrival): string {
    const { service, earlierVersion } = arrival;
    const connectionKey = toConnectionKey({ service, connection });
    const continued = continues ? this.#transactionsByConnection.get(connectionKey) : undefined;
    const transaction = earlierVersion?.transaction ?? continued ?? toStatementKey({ service, id });
    this.#transactionsByConnection.set(connectionKey, transaction);
    return transaction;
  }

  #assignRole(statement: SentStatement): ClassifiedStatement['role'] {
    const { idle, queues } = this.#profile;
    const role = queues.isMaintenance(statement) ? 'idle' : idle.classify(statement);
    if (role === 'work') this.#recentReadClaims.clear();
    if (role !== 'claim' || !isRead(statement)) return role;
    // A timer that reads the same rows again, without any work in between, only monitors the data and takes no job.
    const readKey = `${statement.from} ${statement.template} ${digestReply(statement)}`;
    if (this.#recentReadClaims.has(readKey)) return 'idle';
    this.#recentReadClaims.add(readKey);
    return role;
  }
}
