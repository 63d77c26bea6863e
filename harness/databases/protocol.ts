/**
 * The contract of a protocol, as the statement proxy sees it. It stands apart from database.ts, because the agent in a
 * container is a bundle, and must not contain drivers.
 */
import type { Reading, Reply, Traits } from '../history/external/statement.ts';
import type { Change } from './change.ts';
import type { Framing, GetEffects } from './framing.ts';
import type { Redirection } from './redirection.ts';

export interface WireProtocol {
  readonly isSql: boolean;
  /** The kind of the changes in this database's log. */
  readonly dataKind: Change['kind'];
  /** Whether a trace labels the bytes before the first statement as a login. */
  readonly showsLogin?: boolean;
  createFraming(getEffects?: GetEffects): Framing;
  /** Takes the `text` and the `source` that the framing has returned for a statement. */
  readTraits(text: string, source: string | undefined): Traits;
  /** Gives a name in a reading as `Change.table` has it. A database whose log has a schema needs none. */
  nameTable?(name: string, database: string | undefined): string;
  /** These read saved statements (statements/decode.ts). The outcome is that of a statement that has succeeded. */
  decode(text: string): Reading;
  decodeReply(outcome: string, text: string): Reply;
  /** For `races -- <tests>`, together with `project` of the database. */
  readonly redirection?: Redirection;
}
