/** Opens a page with the system's own program for that. */
import { spawn } from 'node:child_process';

const OPENERS: Partial<Record<NodeJS.Platform, readonly [command: string, ...args: string[]]>> = {
  darwin: ['open'],
  win32: ['cmd', '/c', 'start', ''],
};

/** How long an opener may take to fail. One that succeeds may run until the user closes the browser. */
const OPENER_GIVES_UP_MS = 3000;

/** Asks the system to show a file. If it cannot, a note tells the user to open the path. */
export async function openInBrowser(path: string): Promise<void> {
  const [command, ...args] = OPENERS[process.platform] ?? ['xdg-open'];
  const child = spawn(command, [...args, path], { detached: true, stdio: 'ignore' });
  const opened = await new Promise<boolean>((resolve) => {
    child.on('error', () => resolve(false));
    child.on('exit', (code) => resolve(code === 0));
    setTimeout(resolve, OPENER_GIVES_UP_MS, true).unref();
  });
  child.unref();
  if (!opened) process.stderr.write(`note: ${command} cannot open the page here; open ${path} yourself\n`);
}
