/** Notes the routes that look as if they write, but had nothing to race, as when the tests only get them refused. */
import type { Tally } from '../../search/tally.ts';
import type { RecordedRequest } from '../record/requests.ts';

export class RoutesWithoutWrites {
  /** For each route that may write: whether any of its requests has succeeded and changed data. */
  readonly #hasWrittenByRoute = new Map<string, boolean>();

  add({ name, mayWrite, hasWritten }: RecordedRequest): void {
    const hasWrittenBefore = this.#hasWrittenByRoute.get(name) ?? false;
    if (mayWrite) this.#hasWrittenByRoute.set(name, hasWrittenBefore || hasWritten);
  }

  addNoteTo(tally: Tally): void {
    // A refused request may still have been raced, as the partner of a request that writes.
    const racedRoutes = new Set(tally.plannedRequests.flat());
    const routes = [...this.#hasWrittenByRoute]
      .filter(([name, hasWritten]) => !hasWritten && !racedRoutes.has(name))
      .map(([name]) => name);
    if (routes.length > 0)
      tally.addNote(`Not raced, because no test made them succeed and change data: ${routes.join(', ')}.`);
  }
}
