/**
 * The model of a whole object that is a product of its keys, for searches that do not split by key. A state is a
 * list of numbers, one for the state of each key. So a step changes one number, whatever the other keys hold.
 */
import { canonical, type Json } from '../../harness/base/json.ts';
import { guarded } from '../models/guard.ts';
import type { Foresight, Model } from '../models/model.ts';
import type { ModelOperation } from '../models/operation.ts';
import { ILLEGAL, StateMachine } from './state-machine.ts';

/** For each key, the number of its state in the machine of that key. */
type States = readonly number[];

class Keys {
  readonly machines: StateMachine[] = [];
  readonly #places = new Map<string, number>();

  constructor(model: Model, init: Json | undefined, keys: readonly Json[]) {
    for (const key of keys) {
      this.#places.set(canonical(key), this.machines.length);
      const keyModel = guarded(model, 'perKey', undefined, () => model.perKey?.(key, init)) ?? model;
      this.machines.push(new StateMachine(keyModel, undefined));
    }
  }

  placeOf({ key = null }: ModelOperation): number {
    const place = this.#places.get(canonical(key));
    if (place === undefined)
      throw new RangeError(`the state of the model has no entry for the key ${canonical(key)}`);
    return place;
  }
}

/**
 * Builds the model of the whole object from the models of its keys. `names` must contain every key that an
 * operation names.
 */
export function productModel(model: Model, init: Json | undefined, names: readonly Json[]): Model<States> {
  const keys = new Keys(model, init, names);
  const { machines } = keys;
  return {
    name: model.name,
    summary: model.summary,
    operations: model.operations,
    init: () => machines.map(({ initial }) => initial),
    step(states, operation) {
      const place = keys.placeOf(operation);
      const machine = machines[place];
      const next = machine.step(states[place], machine.classOf(operation));
      if (next === ILLEGAL) return undefined;
      return next === states[place] ? states : states.with(place, next);
    },
    key: (states) => states.join(),
    pure: (operation) => model.pure?.(operation) === true,
    commutes: (a, b) => keys.placeOf(a) !== keys.placeOf(b) || model.commutes?.(a, b) === true,
    foresee: (operations) => foreseeKeys(keys, operations),
    describe: (operation) => model.describe?.(operation) ?? operation.f,
    describeState: (states) => states.map((state, place) => machines[place].describe(state)).join(', '),
  };
}

function foreseeKeys(keys: Keys, operations: readonly ModelOperation[]): Foresight<States> {
  const foresights = keys.machines.map(({ model }, place) => {
    return model.foresee?.(operations.filter((operation) => keys.placeOf(operation) === place));
  });
  /** For each key, the representative of each of its states, or ILLEGAL. */
  const representatives = keys.machines.map((): (number | undefined)[] => []);
  const standIn = (state: number, place: number): number => {
    const cache = representatives[place];
    return (cache[state] ??= findRepresentative(keys.machines[place], foresights[place], state));
  };
  return {
    admits: (states) => states.every((state, place) => standIn(state, place) !== ILLEGAL),
    standIn: (states) =>
      states.every((state, place) => standIn(state, place) === state) ? states : states.map(standIn),
  };
}

/** The state that the foresight treats as equal to this one, or ILLEGAL if it rules this one out. */
function findRepresentative(
  machine: StateMachine,
  foresight: Foresight<unknown> | undefined,
  state: number,
): number {
  const values = machine.valuesOf(state);
  // A `Foresight` judges single states, so a set of several possible states stays as it is.
  if (foresight === undefined || values.length !== 1) return state;
  if (!foresight.admits(values[0])) return ILLEGAL;
  return machine.stateOf(foresight.standIn === undefined ? values[0] : foresight.standIn(values[0]));
}
