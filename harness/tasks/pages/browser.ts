/** Opens a page with the system's own program for that. */
import { once } from 'node:events';

/** How long an opener may take to fail. One that succeeds may run until the user closes the browser. */
const OPENER_GIVES_UP_MS = 3000;

/** If the system cannot show the file, a note tells the user to open the path. */
export async function openInBrowser(path: string): Promise<void> {
  const { default: open } = await import('open');
  const signal = AbortSignal.timeout(OPENER_GIVES_UP_MS);
  const hasOpened = await open(path)
    .then(async (opener) => {
      opener.ref();
      if (opener.exitCode === null) await once(opener, 'exit', { signal }).finally(() => opener.unref());
      return opener.exitCode === 0;
    })
    .catch(() => signal.aborted);
  if (!hasOpened) process.stderr.write(`note: no browser can open the page here; open ${path} yourself\n`);
}
