/**
 * A set: clients add and remove elements, look for one, or read all at once. Without whole reads, each element is
 * an independent object, and the history is split by element.
 */
import { UsageError } from '../../harness/base/errors.ts';
import { canonical, equal, isJsonObject, setElements, type Json } from '../../harness/base/json.ts';
import { ABSENT, Calls } from '../linearizable/calls.ts';
import type { Monitor } from '../linearizable/monitors/monitor.ts';
import { growOnlySetMonitor } from '../linearizable/monitors/set/grow-only.ts';
import { setMonitor } from '../linearizable/monitors/set/monitor.ts';
import { show } from '../../harness/history/words.ts';
import { defineModel } from './model.ts';

/** Canonical elements in order, without duplicates. */
type Elements = readonly string[];

const elementsOf = (list: readonly Json[]): Elements => [...new Set(list.map(canonical))].sort();
const areEqual = (a: Elements, b: Elements): boolean =>
  a.length === b.length && a.every((item, at) => item === b[at]);

/**
 * The elements of a whole read. Clients return a set or a list, and some return nil for an empty set. Undefined for
 * any other value.
 */
function elementsIn(value: Json): readonly Json[] | undefined {
  if (Array.isArray(value)) return value as readonly Json[];
  if (value === null) return [];
  return isJsonObject(value) ? setElements(value) : undefined;
}

function requireElements(value: Json): readonly Json[] {
  const elements = elementsIn(value);
  if (elements !== undefined) return elements;
  throw new UsageError(
    `a set is written as #{1 2} in EDN, or as a list of its elements such as [1, 2], not ${show(value)}`,
  );
}

/** The monitor reads only lists. This wrapper also accepts the other results of whole reads. */
function takingSets(monitor: Monitor): Monitor {
  return { name: monitor.name, check: (calls, initial) => monitor.check(withLists(calls), initial) };
}

function withLists(calls: Calls): Calls {
  const { functions, values, columns } = calls;
  const read = functions.indexOf('read');
  const result = columns.result.map((id, call) => {
    if (columns.f[call] !== read || id === ABSENT) return id;
    const value = values.at(id);
    const elements = Array.isArray(value) ? undefined : elementsIn(value);
    return elements === undefined ? id : values.idOf(elements);
  });
  return new Calls({ ...columns, result }, functions, values);
}

/**
 * The model of a set. It starts with the elements of the list `init`, or empty. A read may return the elements in
 * any order.
 */
export const set = defineModel<Elements>({
  name: 'set',
  summary: 'a set: add, remove, contains, read',
  operations: {
    add: 'adds an element',
    remove: 'removes an element',
    contains: 'returns true or false for an element',
    read: 'returns all elements, as a set or a list',
  },
  init: (value = null) => elementsOf(requireElements(value)),
  step(elements, { f, argument, result }) {
    if (f === 'read') {
      return result === undefined || areEqual(elements, elementsOf(requireElements(result)))
        ? elements
        : undefined;
    }
    const element = canonical(argument);
    const present = elements.includes(element);
    if (f === 'contains') return result === undefined || result === present ? elements : undefined;
    if (f === 'add') return present ? elements : [...elements, element].sort();
    return present ? elements.filter((other) => other !== element) : elements;
  },
  key: (elements) => elements.join(' '),
  pure: ({ f }) => f === 'read' || f === 'contains',
  commutes: (a, b) => a.f !== 'read' && b.f !== 'read' && !equal(a.argument, b.argument),
  partition: ({ f, argument }) => (f === 'read' ? undefined : argument),
  monitors: [setMonitor, takingSets(growOnlySetMonitor)],
  describeState: (elements) => `{${elements.join(', ')}}`,
});
