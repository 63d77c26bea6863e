/**
 * A map of a compose file whose keys are known, such as a service. Each key is read, ignored or refused, so none is
 * dropped by mistake. With `extends` or an override file, a section has several layers. They are never merged into one,
 * because each field must keep its file and its line.
 */
import { didYouMean } from '../../base/errors.ts';
import { type Field, inForce } from './field.ts';

/** The keys of a section, as names separated by spaces. Keys that begin with `x-` are always allowed. */
export interface Keys {
  readonly read: string;
  /** Keys that have no effect in a test. The run names them at its start. */
  readonly ignored?: string;
  /** Unsupported keys, each group with its remedy. */
  readonly refused?: Readonly<Record<string, string>>;
  /** The key that a plain text stands for, as in `build: ./api`. */
  readonly short?: string;
}

type Assignment = [name: string, value: string | undefined];

const namesIn = (text = ''): string[] => text.match(/\S+/g) ?? [];

export class Section {
  /** The extended service comes first, and later layers override it. */
  readonly #layers: readonly Field[];
  readonly #short: string | undefined;

  constructor(layers: readonly Field[], { read, ignored, refused = {}, short }: Keys) {
    this.#layers = layers;
    this.#short = short;
    const known = [read, ignored, ...Object.keys(refused)].flatMap(namesIn);
    for (const [name, field] of layers.flatMap((layer) => (this.#isShort(layer) ? [] : layer.entries())))
      if (!known.includes(name) && !name.startsWith('x-'))
        field.refuse(`unknown field${didYouMean(name, known) || '; custom fields must begin with x-'}`);
    for (const [names, remedy] of Object.entries(refused))
      for (const field of namesIn(names).flatMap((name) => this.get(name) ?? []))
        if (!isOff(field)) field.refuse(`is not supported; ${remedy}`);
    for (const name of namesIn(ignored)) this.get(name)?.ignore(name);
  }

  refuse(problem: string): never {
    return this.#layers[this.#layers.length - 1].refuse(problem);
  }

  /** The field of this name from every layer that sets it, in the order of the layers. */
  all(name: string): Field[] {
    const fields = this.#layers.flatMap((layer) => {
      if (this.#isShort(layer)) return name === this.#short ? layer : [];
      return layer.entry(name) ?? [];
    });
    return inForce(fields).filter((field) => field.form !== 'nothing');
  }

  get(name: string): Field | undefined {
    return this.all(name).at(-1);
  }

  need(name: string): Field {
    return this.get(name) ?? this.refuse(`the field ${name} is missing`);
  }

  /** An empty text, which an unset variable leaves, counts as absent. */
  text(name: string): string | undefined {
    const text = this.get(name)?.text();
    return text === '' ? undefined : text;
  }

  items(name: string): Field[] {
    return this.all(name).flatMap((field) => field.items());
  }

  texts(name: string): string[] {
    return this.items(name).map((item) => item.text());
  }

  section(name: string, keys: Keys): Section {
    return new Section(this.all(name), keys);
  }

  /** A list of names, or a map from names to their settings. Returns the layers of each name. */
  named(name: string): Map<string, Field[]> {
    const layers = new Map<string, Field[]>();
    for (const field of this.all(name)) {
      const entries =
        field.form === 'a map' ? field.entries() : field.items().map((item) => [item.text(), item] as const);
      for (const [key, value] of entries) layers.set(key, inForce([...(layers.get(key) ?? []), value]));
    }
    return new Map([...layers].filter(([, fields]) => fields.length > 0));
  }

  /** A list of `NAME=value`, or a map. A name alone has no value. */
  assignments(name: string, separator = /=/): Assignment[] {
    let assignments: Assignment[] = [];
    for (const field of this.all(name)) {
      if (field.form === 'a string')
        field.refuse('expected lines of "- NAME=value" or of "NAME: value", got a string');
      if (field.form === 'a map') {
        assignments = assignments.filter(([key]) => field.entry(key)?.tag !== '!reset');
        for (const [key, value] of field.entries())
          if (value.tag !== '!reset') assignments.push([key, value.value()]);
      } else {
        for (const item of field.items()) assignments.push(splitAssignment(item.text(), separator));
      }
    }
    return assignments;
  }

  #isShort(layer: Field): boolean {
    return this.#short !== undefined && layer.form === 'a string';
  }
}

function splitAssignment(text: string, separator: RegExp): Assignment {
  const at = text.search(separator);
  return at === -1 ? [text, undefined] : [text.slice(0, at), text.slice(at + 1)];
}

/** Whether the field turns its feature off, as `privileged: false` does. */
function isOff(field: Field): boolean {
  if (field.form === 'a string') return /^(false|no|)$/i.test(field.text());
  return (field.form === 'a map' ? field.entries() : field.items()).length === 0;
}
