/**
 * What all recordings of a search share about the names of requests. Tests may put a random name into a path, and a
 * rerun must still find that request. Users' files may have such a name where a route now has `:id`.
 */
import { getOrInsert } from '../../base/collections.ts';
import type { RaceSettings } from '../../history/external/races.ts';
import { nameRoute } from '../observation/observation.ts';
import type { Ignored } from '../profile/ignored.ts';
import { isNamed, toFormerName } from './selection.ts';

export class RouteNames {
  /** By name: those that releases gave its requests. */
  readonly #literalNames = new Map<string, Set<string>>();
  /** By `place`: the first name that a request has had there. */
  readonly #places = new Map<string, string>();
  readonly #remembered = new Set<string>();
  readonly #ignored: Ignored;
  readonly #only: readonly string[];

  constructor(ignored: Ignored, only: RaceSettings['only'] = []) {
    this.#ignored = ignored;
    this.#only = only.flat().map(nameRoute);
  }

  /**
   * Returns the general name, unless `ignore` or a regression asks for the literal name.
   *
   * @param general has `:id` for each name that the request has looked up
   */
  pick(general: string, literal: string): string {
    const isListed =
      this.#ignored.hasTable(literal) || this.#only.some((given) => isNamed([literal], [given]));
    const name = isListed ? literal : general;
    getOrInsert(this.#literalNames, name, () => new Set()).add(literal);
    return name;
  }

  /** @param place says which request of the tests it is, without its path */
  remember(name: string, place: string): void {
    this.#remembered.add(name);
    if (!this.#places.has(place)) this.#places.set(place, name);
  }

  /** For a rerun. A name that no earlier run has had is that of the same request with another value in its path. */
  recall(name: string, place: string): string {
    return this.#remembered.has(name) ? name : (this.#places.get(place) ?? name);
  }

  /** What known failures may call the request. */
  listFormer(name: string): string[] {
    const route = nameRoute(name);
    const literalNames = [...(this.#literalNames.get(route) ?? [route])];
    const former = new Set(literalNames.flatMap((literal) => [literal, toFormerName(literal)]));
    return [...former].filter((other) => other !== route).map((other) => name.replace(route, () => other));
  }
}
