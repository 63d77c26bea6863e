/**
 * Names a selection for the address, as in `operation-12` or `fault-0`, and finds it again. A name has only a kind and
 * a number, so an address cannot put its own words on the page.
 */
import type { FaultRecord } from '../../../../harness/store/results.ts';
import type { CallTable } from '../call-table.ts';
import type { TraceItem } from '../diagram/trace-items.ts';
import { fromSecondsField } from '../view.ts';
import type { LogTable } from './logs.ts';
import {
  callSelection,
  faultSelection,
  itemSelection,
  momentSelection,
  readPeriod,
  type Selection,
} from './selection.ts';

const NOTHING = 'none';

interface Selectable {
  readonly calls: CallTable;
  readonly faults: readonly FaultRecord[];
  readonly items: readonly TraceItem[];
  /** The steps that have a name of their own. */
  readonly steps: readonly Selection[];
  readonly logs: LogTable;
}

export class SelectionNames {
  readonly #selectable: Selectable;
  /** The elements to which ../../viewer/links.ts has given a period. */
  readonly #links = [...document.querySelectorAll<HTMLElement>('[data-from]')];

  constructor(selectable: Selectable) {
    this.#selectable = selectable;
  }

  name({ call, fault, item, name = NOTHING }: Partial<Selection> = {}): string {
    if (call !== undefined) return `operation-${call.invoke.index}`;
    if (fault !== undefined) return `fault-${this.#selectable.faults.indexOf(fault)}`;
    return item === undefined ? name : `event-${this.#selectable.items.indexOf(item)}`;
  }

  find(name: string | undefined, fallback: Selection | undefined): Selection | undefined {
    if (name === undefined) return fallback;
    return name === NOTHING ? undefined : (this.#lookUp(name) ?? fallback);
  }

  readLink(link: HTMLElement): Selection {
    const { dataset } = link;
    const name = `period-${this.#links.indexOf(link)}`;
    return readPeriod(name, dataset, Number(dataset.from), Number(dataset.to));
  }

  #lookUp(name: string): Selection | undefined {
    const { calls, faults, items, steps, logs } = this.#selectable;
    const [, kind, digits = ''] = /^([a-z]+)-(.+)$/.exec(name) ?? [];
    const number = Number(digits);
    const time = fromSecondsField(digits);
    switch (kind) {
      case 'operation':
        return calls.named(new Set([number])).map(callSelection)[0];
      case 'fault':
        return number in faults ? faultSelection(faults[number]) : undefined;
      case 'event':
        return number in items ? itemSelection(items[number]) : undefined;
      case 'period':
        return number in this.#links ? this.readLink(this.#links[number]) : undefined;
      case 'log':
        return logs.selectionAt(number);
      case 'moment':
        return Number.isNaN(time) ? undefined : momentSelection(time);
      default:
        return steps.find((step) => step.name === name);
    }
  }
}
