/** The panel below the pictures. For the selection it shows its details, the nodes' states, their logs and the code. */
import type { Address } from '../address.ts';
import { unpackLogs } from '../columns.ts';
import type { PageData } from '../data.ts';
import type { TraceItem } from '../diagram/trace-items.ts';
import { element, make } from '../dom.ts';
import { formatSeconds } from '../view.ts';
import { listDetails, summarize, type SelectionLook } from './details.ts';
import { drawExchanges } from './exchanges.ts';
import { LogTable } from './logs.ts';
import { NodeStates, type NodeState } from './node-states.ts';
import { includesTime, readPeriod, type Selection } from './selection.ts';

function drawNodeRow({ node, condition, isImpaired, role, leads, status }: NodeState): HTMLElement {
  return make(
    'tr',
    {},
    Object.assign(make('th', {}, node), { scope: 'row' }),
    make('td', { className: isImpaired ? 'impaired' : '' }, condition),
    make('td', { className: leads ? 'leads' : '' }, role),
    make('td', { className: 'status', title: status }, status),
  );
}

export class MomentPanel {
  readonly logs: LogTable;
  readonly #data: PageData;
  readonly #nodes: NodeStates;
  /** The elements of ../../viewer/events.ts. Those with content have a code frame. */
  readonly #events = [...document.querySelectorAll<HTMLElement>('.run-event')];

  constructor(
    data: PageData,
    items: readonly TraceItem[],
    address: Address,
    choose: (selection: Selection | undefined) => void,
  ) {
    this.#data = data;
    this.#nodes = new NodeStates(data, items);
    this.logs = new LogTable(unpackLogs(data.logs), address, choose);
  }

  listSteps(): Selection[] {
    return this.#events.flatMap(({ dataset }, index) =>
      dataset.step === undefined ? [] : readPeriod(`step-${index}`, dataset, Number(dataset.time)),
    );
  }

  findCode(selection: Selection): HTMLElement[] {
    const period = { ...selection, from: selection.since ?? selection.from };
    return this.#events.filter(
      (event) => event.hasChildNodes() && includesTime(period, Number(event.dataset.time)),
    );
  }

  show(selection: Selection | undefined, look: SelectionLook): void {
    const parts = selection && [
      ...(selection.call === undefined ? [] : drawExchanges(this.#data.exchanges, selection.call)),
      ...this.#drawNodes(selection.at),
      ...listDetails(selection, this.#data.faults),
    ];
    element('details', HTMLElement).replaceChildren(...summarize(selection, look));
    element('moment-more', HTMLElement).replaceChildren(...(parts ?? []));
    const code = selection === undefined ? [] : this.findCode(selection);
    for (const event of this.#events) event.hidden = !code.includes(event);
    element('code', HTMLElement).hidden = code.length === 0;
    this.logs.show(selection);
  }

  #drawNodes(time: number): HTMLElement[] {
    const rows = this.#nodes.at(time).map(drawNodeRow);
    if (rows.length === 0) return [];
    const caption = make('caption', {}, `Nodes at ${formatSeconds(time)}`);
    return [make('table', { className: 'nodes' }, caption, make('tbody', {}, ...rows))];
  }
}
