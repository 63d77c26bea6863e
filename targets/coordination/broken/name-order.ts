/**
 * Wrong on purpose: clients sort the line by whole node names, which begin with the name of the client.
 *
 * A client that came later can then see itself as first, while another client holds the lock (ZOOKEEPER-2931).
 */
import { coordinationClient } from '../client.ts';
import { Line } from '../line.ts';
import type { Place } from '../recipes.ts';

class NameOrder extends Line {
  protected override compare(a: Place, b: Place): number {
    return a.name < b.name ? -1 : 1;
  }
}

export const client = coordinationClient(NameOrder);
