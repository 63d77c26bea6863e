/// <reference lib="dom" />
/**
 * Keeps a page's view in the fragment of its address, as in `#viewer?key=1&hide=ok`: an anchor, and then fields. A page
 * that is opened from disk may change only the fragment. Anyone can write an address, so readers of a field check it.
 */

/** Safari refuses more than 100 changes of the address in ten seconds, and a drag causes one for each frame. */
const WRITE_GAP_MS = 200;
const WRITES_AT_ONCE = 40;

/** An undefined value removes the field. */
export type Fields = Readonly<Record<string, string | undefined>>;

type HistoryMethod = 'pushState' | 'replaceState';

export class Address {
  readonly #home: string;
  readonly #listeners: (() => void)[] = [];
  #anchor = '';
  #fields = new URLSearchParams();
  #isNotifying = false;
  /** The name of the step that made the current entry of the browser's history. */
  #undoStep: string | undefined;
  #pendingWrite: HistoryMethod | undefined;
  #nextWriteMs = -Infinity;

  /** An address without an anchor gets `home` as its anchor when a field is set. */
  constructor(home = '') {
    this.#home = home;
    this.#read();
    window.addEventListener('popstate', () => {
      this.#read();
      for (const listener of this.#listeners) this.#notify(listener);
    });
  }

  get anchor(): string {
    return this.#anchor;
  }

  get(name: string): string | undefined {
    return this.#fields.get(name) ?? undefined;
  }

  /** Calls `listener` now, and whenever the reader goes to another address. During those calls, `set` does nothing. */
  follow(listener: () => void): void {
    this.#listeners.push(listener);
    this.#notify(listener);
  }

  /** With a `step`, Back undoes the change. Successive changes with the same step are undone together. */
  set(fields: Fields, step?: string): void {
    const changes = Object.entries(fields).filter(([name, value]) => value !== this.get(name));
    if (this.#isNotifying || changes.length === 0) return;
    const isNewStep = step !== undefined && step !== this.#undoStep;
    this.#scheduleWrite(isNewStep ? 'pushState' : 'replaceState');
    this.#undoStep = step;
    this.#anchor ||= this.#home;
    for (const [name, value] of changes) {
      if (value === undefined) this.#fields.delete(name);
      else this.#fields.set(name, value);
    }
  }

  /** Changes the anchor and keeps the fields. Back undoes it, together with the fields that the same event sets. */
  go(anchor: string): void {
    this.#scheduleWrite('pushState');
    this.#undoStep = undefined;
    this.#anchor = anchor;
  }

  #read(): void {
    const [anchor, ...query] = location.hash.slice(1).split('?');
    this.#anchor = anchor;
    this.#fields = new URLSearchParams(query.join('?'));
    this.#undoStep = undefined;
    this.#pendingWrite = undefined;
  }

  #notify(listener: () => void): void {
    this.#isNotifying = true;
    try {
      listener();
    } finally {
      this.#isNotifying = false;
    }
  }

  /** Must be called before the change, so that pending fields go into the history entry that the reader leaves. */
  #scheduleWrite(method: HistoryMethod): void {
    const isNewEntry = method === 'pushState';
    if (isNewEntry && this.#pendingWrite === 'replaceState') this.#write();
    if (this.#pendingWrite !== undefined) return;
    this.#pendingWrite = method;
    const nowMs = performance.now();
    // A token bucket: after a burst of WRITES_AT_ONCE writes, it allows one write in each WRITE_GAP_MS.
    this.#nextWriteMs = Math.max(this.#nextWriteMs, nowMs - WRITES_AT_ONCE * WRITE_GAP_MS) + WRITE_GAP_MS;
    if (isNewEntry || this.#nextWriteMs <= nowMs) queueMicrotask(() => this.#write());
    else setTimeout(() => this.#write(), WRITE_GAP_MS);
  }

  #write(): void {
    const method = this.#pendingWrite;
    this.#pendingWrite = undefined;
    const query = String(this.#fields).replaceAll('%2C', ',');
    const url = new URL(location.href);
    url.hash = query === '' ? this.#anchor : `${this.#anchor}?${query}`;
    if (method !== undefined && url.href !== location.href) history[method](null, '', url);
  }
}

/** A list of checkboxes is one control. Its field has the values of those that are not ticked. */
type Control = HTMLInputElement | HTMLSelectElement | readonly HTMLInputElement[];

/**
 * Keeps each control in the field of its name, and calls `changed` when they differ from before. A field that names no
 * option of its control is ignored. Returns a function that resets the controls.
 */
export function bindControls(
  address: Address,
  controls: Readonly<Record<string, Control>>,
  changed: () => void,
): () => void {
  const named = Object.entries(controls);
  const readAll = (): Fields => Object.fromEntries(named.map(([name, control]) => [name, read(control)]));
  let lastFields = JSON.stringify(readAll());
  const update = (step?: string): void => {
    const fields = readAll();
    address.set(fields, step);
    if (JSON.stringify(fields) === lastFields) return;
    lastFields = JSON.stringify(fields);
    changed();
  };
  let clicks = 0;
  for (const [name, control] of named) {
    for (const input of [control].flat()) {
      // With autocomplete, Back restores the control's value without an event, so the page would not be redrawn.
      input.autocomplete = 'off';
      const isTyped = input.type === 'text' || input.type === 'search';
      // All letters of a word are one undo step. Each click gets a step name of its own.
      input.addEventListener('input', () => update(isTyped ? name : `${name} ${clicks++}`));
    }
  }
  address.follow(() => {
    for (const [name, control] of named) write(control, address.get(name));
    update();
  });
  return () => {
    for (const [, control] of named) write(control, undefined);
    update('reset');
  };
}

/** Undefined if the control has its default value. */
function read(control: Control): string | undefined {
  if (!(control instanceof HTMLElement))
    return control.flatMap((box) => (box.checked ? [] : box.value)).join(',') || undefined;
  const value = control instanceof HTMLInputElement ? control.value.trim() : control.value;
  return value === findDefault(control) ? undefined : value;
}

function write(control: Control, value: string | undefined): void {
  if (!(control instanceof HTMLElement)) {
    for (const box of control) box.checked = !value?.split(',').includes(box.value);
    return;
  }
  control.value = value ?? findDefault(control);
  if (control instanceof HTMLSelectElement && control.selectedIndex === -1)
    control.value = findDefault(control);
}

function findDefault(control: HTMLInputElement | HTMLSelectElement): string {
  if (control instanceof HTMLInputElement) return control.defaultValue;
  return (control.querySelector<HTMLOptionElement>('[selected]') ?? control.options[0]).value;
}
