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
import { minimizedVerdict, type Contradicts, type Contradiction } from './conflict.ts';
import type { Contents } from './contents.ts';
import { pickContents } from './picking.ts';
import { readContents, type ContainerNames } from './reading.ts';

/** A linearizable history (in which elements may be assigned to crashed removes), a contradiction, or neither. */
export type Decision =
  | { readonly linearizable: Contents }
  | { readonly core: Contradiction }
  | { readonly undecided: string };

/** What differs between the kinds of objects. */
export interface Container extends ContainerNames {
  readonly name: string;
  /** Why the object cannot hold these elements; undefined if it can. */
  whyUnsupported?(contents: Contents): string | undefined;
  /** Decides without the crashed removes. */
  readonly contradicts: Contradicts;
  decideCrashedRemoves(contents: Contents): Decision;
  /** A linearization of contents without a contradiction. */
  order(contents: Contents): readonly number[];
}

export function containerMonitor(kind: Container): Monitor {
  return {
    name: kind.name,
    check(calls: Calls, initial: unknown): MonitorVerdict {
      const contents = readContents(calls, initial, kind);
      if ('valid' in contents) return contents;
      const refused = kind.whyUnsupported?.(contents);
      if (refused !== undefined) return inapplicable(refused);
      return verdictOf(kind, contents);
    },
  };
}

function verdictOf(kind: Container, contents: Contents): MonitorVerdict {
  const { contradicts } = kind;
  const core = contradicts(contents);
  if (core === undefined) return { valid: true, order: () => kind.order(contents) };
  const amongRemoved =
    contents.crashedRemoves.length === 0 ? core : contradictionAmongRemoved(contents, contradicts);
  if (amongRemoved !== undefined) return minimizedVerdict(contents, amongRemoved, contradicts);

  const decision = kind.decideCrashedRemoves(contents);
  if ('undecided' in decision) return inapplicable(decision.undecided);
  if ('linearizable' in decision) return { valid: true, order: () => kind.order(decision.linearizable) };
  return minimizedVerdict(contents, decision.core, (subset) =>
    contradictionDespiteCrashedRemoves(kind, subset),
  );
}

function contradictionDespiteCrashedRemoves(kind: Container, contents: Contents): Contradiction | undefined {
  if (kind.contradicts(contents) === undefined) return undefined;
  const decision = kind.decideCrashedRemoves(contents);
  return 'core' in decision ? decision.core : undefined;
}

/** A contradiction among the elements that completed calls removed, and the sightings of these or of no element. */
function contradictionAmongRemoved(contents: Contents, contradicts: Contradicts): Contradiction | undefined {
  const { elements, sightings } = contents;
  const removed: number[] = [];
  for (let element = 0; element < elements.length; element++) {
    if (elements.remove[element] !== ABSENT) removed.push(element);
  }
  const seen: number[] = [];
  for (let sighting = 0; sighting < sightings.length; sighting++) {
    const element = sightings.element[sighting];
    if (element === ABSENT || elements.remove[element] !== ABSENT) seen.push(sighting);
  }
  const core = contradicts(pickContents(contents, removed, seen));
  if (core === undefined) return undefined;
  return {
    ...core,
    elements: core.elements.map((element) => removed[element]),
    sightings: core.sightings.map((sighting) => seen[sighting]),
  };
}
