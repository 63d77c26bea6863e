/** Raw bytes to and from a real server, which a framing reads on the way. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync } from 'node:fs';
import { connect } from 'node:net';
import { LOOPBACK, choosePort } from '../../../../harness/cluster/ports.ts';
import { findLocalUser } from '../../../../harness/platform/process/user.ts';
import { DATABASES } from '../../../../harness/databases/kinds.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { until } from '../../../support/until.ts';

/** Starts a service as a run would. Its `stop` must be called, also if `ready` fails. */
export async function startServer(system) {
  const { command, args, env, user, stopSignal } = { ...system, ...system.locate() };
  const [port, directory] = [await choosePort(), temporaryDirectory()];
  chmodSync(directory.path, 0o777);
  const address = `${LOOPBACK}:${port}`;
  const node = { listen: { db: address }, data: directory.path };
  const { uid, gid } = (process.getuid() === 0 && user && findLocalUser(user)) || {};
  const child = spawn(command, args(node), {
    env: { ...process.env, ...env?.(node) },
    uid,
    gid,
    stdio: 'ignore',
  });
  const exit = once(child, 'exit');
  const effects = new Map();
  return {
    address,
    port,
    effects,
    async ready() {
      const ask = () => DATABASES[system.protocol].readCatalog(address, 10_000).catch(() => undefined);
      const { reads, writes } = await until(ask).then(ask);
      for (const name of reads) effects.set(name, 'read');
      for (const name of writes) effects.set(name, 'write');
    },
    async stop() {
      child.kill(stopSignal);
      await exit;
      directory.remove();
    },
  };
}

/** The framing gets the bytes in chunks of `chunkBytes`. */
export function converse(port, framing, chunkBytes = Infinity) {
  const socket = connect({ host: LOOPBACK, port, noDelay: true });
  const [texts, replies] = [[], []];
  let heard = '';
  const feed = (method, bytes, results) => {
    for (let at = 0; at < bytes.length; at += chunkBytes)
      results.push(...framing[method](bytes.subarray(at, at + chunkBytes)).map((one) => one.text ?? one));
  };
  const chunks = socket[Symbol.asyncIterator]();
  return {
    texts,
    replies,
    send(text) {
      feed('sent', Buffer.from(text, 'latin1'), texts);
      socket.write(text, 'latin1');
    },
    /** Waits for these bytes, by the raw stream alone. */
    async hear(mark) {
      while (!heard.includes(mark)) {
        const { value, done } = await chunks.next();
        if (done) throw new Error(`the server hung up after ${JSON.stringify(heard)}`);
        feed('received', value, replies);
        heard += value.toString('latin1');
      }
      heard = heard.slice(heard.indexOf(mark) + mark.length);
    },
    [Symbol.dispose]: () => socket.destroy(),
  };
}

export function judge({ isCommit, doubt }) {
  return isCommit ? 'write' : doubt === undefined ? 'read' : 'doubt';
}
