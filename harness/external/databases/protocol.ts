/**
 * The contract of a protocol, as the statement proxy sees it. It stands apart from database.ts, because the agent in a
 * container is a bundle, and must not contain drivers.
 */
import type { Reading } from '../../history/external/statement.ts';
import type { Framing, GetEffects } from './framing.ts';

export interface WireProtocol {
  readonly isSql: boolean;
  /** Whether traces call the bytes before the first statement a login. */
  readonly showsLogin?: boolean;
  /** For one connection. */
  createFraming(getEffects?: GetEffects): Framing;
  /** Takes the reading of a saved statement from its text. */
  decode(text: string): Reading;
}
