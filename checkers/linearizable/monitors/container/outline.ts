/**
 * The procedure that the monitors of queues, stacks and priority queues share: read the contents, decide, and turn
 * the decision into a verdict.
 *
 * A crashed remove may have taken any element, or none. Two checks settle most histories. If the history is
 * linearizable without the crashed removes, they took nothing. If the elements that completed calls removed
 * contradict each other, crashed removes cannot help, because they took other elements. Only the cases in between
 * depend on the kind of object.
 */
import { ABSENT, type Calls } from '../../calls.ts';
import { inapplicable, type Monitor, type MonitorVerdict } from '../monitor.ts';
import { conflictOf, type Contradicts, type Core } from './conflict.ts';
import type { Contents } from './contents.ts';
import { pickContents } from './picking.ts';
import { readContents, type ContainerNames } from './reading.ts';

/** A linearizable history (in which elements may be assigned to crashed removes), a contradiction, or neither. */
export type Decision =
  | { readonly fits: Contents }
  | { readonly core: Core; readonly contradicts: Contradicts }
  | { readonly undecided: string };

/** What differs between the kinds of objects. */
export interface Container extends ContainerNames {
  readonly name: string;
  /** Why the object cannot hold these elements; undefined if it can. */
  refuses?(contents: Contents): string | undefined;
  /** Decides without the crashed removes. */
  readonly contradicts: Contradicts;
  /** Decides where the answer depends on the crashed removes. */
  withTakers(contents: Contents): Decision;
  /** A linearization of contents without a contradiction. */
  order(contents: Contents): readonly number[];
}

export function containerMonitor(kind: Container): Monitor {
  return {
    name: kind.name,
    check(calls: Calls, initial: unknown): MonitorVerdict {
      const contents = readContents(calls, initial, kind);
      if ('valid' in contents) return contents;
      const refused = kind.refuses?.(contents);
      if (refused !== undefined) return inapplicable(refused);
      return verdictOf(kind, contents);
    },
  };
}

function verdictOf(kind: Container, contents: Contents): MonitorVerdict {
  const decision = decide(kind, contents);
  if ('undecided' in decision) return inapplicable(decision.undecided);
  if ('fits' in decision) return { valid: true, order: () => kind.order(decision.fits) };
  return { valid: false, ...conflictOf(contents, decision.core, decision.contradicts) };
}

function decide(kind: Container, contents: Contents): Decision {
  const { contradicts } = kind;
  const core = contradicts(contents);
  if (core === undefined) return { fits: contents };
  if (contents.takers.length === 0) return { core, contradicts };
  const removed = certainlyRemoved(contents);
  const certain = contradicts(pickContents(contents, removed.elements, removed.sightings));
  if (certain === undefined) return kind.withTakers(contents);
  return { core: placedIn(certain, removed), contradicts };
}

/** The elements that completed calls removed, and the sightings of these elements or of the empty object. */
function certainlyRemoved({ elements, sightings }: Contents): { elements: number[]; sightings: number[] } {
  const removed: number[] = [];
  for (let element = 0; element < elements.length; element++) {
    if (elements.remove[element] !== ABSENT) removed.push(element);
  }
  const seen: number[] = [];
  for (let sighting = 0; sighting < sightings.length; sighting++) {
    const element = sightings.element[sighting];
    if (element === ABSENT || elements.remove[element] !== ABSENT) seen.push(sighting);
  }
  return { elements: removed, sightings: seen };
}

/** Translates the numbers of a subset's elements and sightings back to the original ones. */
function placedIn(core: Core, places: { elements: readonly number[]; sightings: readonly number[] }): Core {
  return {
    ...core,
    elements: core.elements.map((element) => places.elements[element]),
    sightings: core.sightings.map((sighting) => places.sightings[sighting]),
  };
}
