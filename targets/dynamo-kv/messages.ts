/**
 * The requests between nodes. `Calls` repeats a request until it is answered, so each must be harmless when it arrives
 * several times or late. Each carries the view that its sender had when it chose the content. So the receiver can
 * reject a late request, whose versions may have been deleted and forgotten since.
 */
import type { NodeId } from '../../harness/node/program.ts';
import type { Dots } from './dots.ts';
import type { Versions } from './versions.ts';
import type { View } from './view.ts';

/**
 * Offers versions of a key. The receiver joins them with its copy and answers with the result, once that is durable. So
 * a write offers one version, a read none, and a repair what the sender knows.
 */
export type Exchange = {
  readonly f: 'exchange';
  readonly view: View;
  /** A client's request with one of the two kinds of quorums, or a transfer of versions that nodes have stored. */
  readonly kind: 'sloppy' | 'strict' | 'repair';
  readonly key: string;
  readonly versions: Versions;
  /** With a sloppy quorum: the silent owner for which the receiver stands in. */
  readonly for?: NodeId;
  /** Asks for one piece of the versions that are not among these. Without it, only a small copy is sent. */
  readonly except?: Dots;
};

export type Exchanged = {
  readonly versions: Versions;
  /** Whether versions were left out because of their size. */
  readonly more: boolean;
  /** The dots that the versions after this piece replace. Another owner may still return those as current. */
  readonly replaced?: Dots;
};

export type Compare = {
  readonly f: 'compare';
  readonly view: View;
  /** The hash prefix of the subtree, in hexadecimal digits. */
  readonly part: readonly number[];
  readonly digest: number;
  readonly isSmall: boolean;
};

/**
 * The answer to `Compare`; empty if the subtrees are equal. It has the digests of the receiver's keys if both nodes
 * have few keys in the subtree, and otherwise the digests of the subtree's parts.
 */
export type Compared = {
  readonly keys?: readonly (readonly [key: string, digest: number])[];
  readonly parts?: readonly number[];
};

/** Spreads the sender's view during a round, and says whether the sender has done its part of that round. */
export type Gossip = { readonly f: 'gossip'; readonly view: View; readonly isDone: boolean };

export type Message = Exchange | Compare | Gossip;
