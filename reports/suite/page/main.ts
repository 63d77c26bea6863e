/** The script of the suite page and of the server's pages: the theme, the filters, and the changes that are pushed. */
import { watchTheme } from '../../html/page/buttons.ts';
import { element } from '../../html/page/dom.ts';
import { keepPlace } from './place.ts';
import { SuitePage } from './suite-page.ts';

const { mode } = element('view', HTMLElement).dataset;
const suite = document.getElementById('suite-data') === null ? undefined : new SuitePage(mode !== 'file');
let events: EventSource | undefined;

/** Listens for the server's changes. A hidden tab disconnects, because a browser allows six connections to a server. */
function listen(): void {
  events?.close();
  if (document.hidden) return;
  const lost = element('lost', HTMLElement);
  events = new EventSource(location.href);
  events.addEventListener('error', () => (lost.hidden = false));
  events.addEventListener('message', ({ data }: MessageEvent<string>) => {
    lost.hidden = true;
    const changed = (JSON.parse(data) as { name: string; hash: string; html: string }[])
      .map((sent) => ({ ...sent, region: element(`region-${sent.name}`, HTMLElement) }))
      // A new connection sends all regions.
      .filter(({ region, hash }) => region.dataset.hash !== hash);
    if (changed.length === 0) return;
    keepPlace(() => {
      for (const { region, hash, html } of changed) {
        region.dataset.hash = hash;
        // The server makes regions with `markup`, which escapes all text.
        region.innerHTML = html;
      }
      suite?.load();
    });
  });
}

watchTheme(() => undefined);
if (mode === 'live') {
  document.addEventListener('visibilitychange', listen);
  listen();
}
