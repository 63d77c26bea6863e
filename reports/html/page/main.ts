/**
 * The page's script: turns the sections into tabs, reads the payload, and fills the viewer, the linearization and the
 * charts. Verdict, problems and tables are static HTML and readable without it.
 */
import { Address } from './address.ts';
import { watchCopyButtons, watchPrinting, watchTheme } from './buttons.ts';
import { CallTable } from './call-table.ts';
import { Charts } from './charts.ts';
import { packedEntries } from './columns.ts';
import { readPayload, type PageData } from './data.ts';
import { element } from './dom.ts';
import { equipFigures } from './figures/tools.ts';
import { forgetColours } from './surface.ts';
import { watchTabs } from './tabs.ts';
import { TimeView } from './view.ts';
import { Viewer } from './viewer/viewer.ts';
import { startWalk } from './walk/walk.ts';

const address = new Address('viewer');

function start(data: PageData): void {
  const calls = new CallTable(packedEntries(data.history), data.concurrency, data.audit?.fromNs);
  const viewer = new Viewer(data, calls, address);
  const hasCharts = document.getElementById('charts') !== null;
  const charts = hasCharts ? new Charts(new TimeView(viewer.view.max), data, calls, address) : undefined;
  viewer.start((completed) => charts?.setCalls(completed));
  const walk = startWalk(data.walks, calls, address);
  // Draws synchronously, because the browser prints without waiting for a frame.
  const repaint = (): void => {
    forgetColours();
    viewer.draw();
    charts?.draw();
    walk?.centre();
  };
  watchTheme(repaint);
  watchPrinting(repaint);
}

/** `splitbrain serve` names a run's file in the query, so a link to the file beside it would lead nowhere. */
function redirectServedLink(): void {
  const link = document.querySelector<HTMLAnchorElement>('#other-run a');
  const query = new URLSearchParams(location.search);
  if (link === null || !query.has('run')) return;
  query.set('name', link.getAttribute('href') ?? '');
  link.href = `?${query}`;
}

redirectServedLink();
watchTabs(address);
watchCopyButtons();
equipFigures();
readPayload()
  .then((data) => {
    start(data);
    document.documentElement.dataset.ready = 'true';
  })
  .catch((error: unknown) => {
    element('script-problem', HTMLElement).hidden = false;
    throw error;
  });
