/**
 * Keeps the names of recorded requests stable across all recordings of one search. Each request has a literal name,
 * such as `POST /rooms/oak/bookings`, and a general one, such as `POST /rooms/:id/bookings`. The general name is
 * preferred, because tests may put a random word into a path. But a user who writes the literal name means that one
 * row.
 */
import type { RaceSettings } from '../../history/external/races.ts';
import { toRouteName } from '../observation/observation.ts';
import type { Ignored } from '../profile/ignored.ts';

export class RouteNames {
  /** For each place in the tests (see `remember`): the name of the first request that was recorded there. */
  readonly #namesByPlace = new Map<string, string>();
  readonly #rememberedNames = new Set<string>();
  readonly #ignored: Ignored;
  /** The routes that `--only` or a regression names. */
  readonly #selectedRoutes: readonly string[];

  constructor(ignored: Ignored, only: RaceSettings['only'] = []) {
    this.#ignored = ignored;
    this.#selectedRoutes = only.flat().map(toRouteName);
  }

  /** Returns the general name, unless the target's `ignore`, `--only` or a regression has the literal name. */
  pick(generalName: string, literalName: string): string {
    const isLiteralInUse = this.#ignored.isIgnored(literalName) || this.#selectedRoutes.includes(literalName);
    return isLiteralInUse ? literalName : generalName;
  }

  /**
   * Notes the name of a request in the first run of the tests, for `recall`.
   *
   * @param place identifies the request without its path, such as "the second POST of this test file that uses `room`"
   */
  remember(name: string, place: string): void {
    this.#rememberedNames.add(name);
    if (!this.#namesByPlace.has(place)) this.#namesByPlace.set(place, name);
  }

  /**
   * Returns the name for a request in a rerun of the tests. If `name` is new, the path has a random word that was not
   * recognised, so the request gets the name that was remembered for its place.
   */
  recall(name: string, place: string): string {
    return this.#rememberedNames.has(name) ? name : (this.#namesByPlace.get(place) ?? name);
  }
}
