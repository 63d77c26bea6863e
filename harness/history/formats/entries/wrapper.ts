/**
 * A map around the list of operations: `{"name": "run 7", "history": […], "seed": 3}`. The list is known by the name
 * of its field. A second list that could hold operations is refused, because checking one could pass a broken history.
 */
import { isJsonObject, type Json, type JsonObject } from '../../../base/json.ts';
import type { FormReader } from './form-reader.ts';

const LIST_NAME = /^:?(history|operations|ops|events|entries|calls|records|transactions|txns|log|trace)$/i;
const TYPE = /^:?(invoke|ok|fail|info|call|return)$/i;

export class Wrapper {
  /** The field with the operations, and the bracket that closes their list. */
  readonly name: string;
  readonly close: string;
  readonly #fieldNames: string;

  private constructor(name: string, close: string, first: JsonObject) {
    this.name = name;
    this.close = close;
    this.#fieldNames = fieldNames(first);
  }

  /** Reads the fields of a map that was entered, and stops before the first operation. Undefined if there is none. */
  static enter(reader: FormReader): Wrapper | undefined {
    const earlierFields: [Json, Json][] = [];
    while (reader.text[reader.skip()] !== '}') {
      const name = reader.name();
      const start = reader.position;
      const wrapper =
        typeof name === 'string' && LIST_NAME.test(name) ? Wrapper.#tryEnterList(reader, name) : undefined;
      if (wrapper !== undefined) {
        for (const field of earlierFields) wrapper.#rejectSecondList(reader, ...field);
        return wrapper;
      }
      reader.position = start;
      const value = reader.form();
      if (isType(name, value)) return undefined;
      earlierFields.push([name, value]);
    }
    const unnamedList = earlierFields.find(([, value]) => Array.isArray(value) && value.some(hasType));
    if (unnamedList === undefined) {
      const isEmpty = earlierFields.some(
        ([name, value]) => name === 'history' && Array.isArray(value) && value.length === 0,
      );
      if (isEmpty) throw reader.fail('the field "history" contains no operations; expected at least one');
      return undefined;
    }
    throw reader.fail(
      `if the field ${JSON.stringify(unnamedList[0])} holds the operations, rename it to "history"`,
    );
  }

  static #tryEnterList(reader: FormReader, name: string): Wrapper | undefined {
    const close = reader.enter();
    const start = reader.skip();
    if (close === undefined || close === '}' || reader.accept(close)) return undefined;
    const first = reader.form();
    reader.position = start;
    return isJsonObject(first) ? new Wrapper(name, close, first) : undefined;
  }

  /** Reads a field behind the list. */
  passField(reader: FormReader): void {
    this.#rejectSecondList(reader, reader.name(), reader.form());
  }

  #rejectSecondList(reader: FormReader, name: Json, value: Json): void {
    const maps = Array.isArray(value) ? (value as readonly Json[]).filter(isJsonObject) : [];
    const isNamed = typeof name === 'string' && LIST_NAME.test(name);
    if (!maps.some((map) => isNamed || hasType(map) || fieldNames(map) === this.#fieldNames)) return;
    throw reader.fail(
      `the fields "${this.name}" and ${JSON.stringify(name)} could both contain operations: keep one list, or ` +
        'merge them',
    );
  }
}

export function hasType(value: Json): boolean {
  return isJsonObject(value) && Object.entries(value).some((field) => isType(...field));
}

function isType(name: Json, value: Json): boolean {
  return typeof name === 'string' && /^:?type$/i.test(name) && typeof value === 'string' && TYPE.test(value);
}

function fieldNames(map: JsonObject): string {
  return Object.keys(map).sort().join();
}
