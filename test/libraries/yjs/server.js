/** Hocuspocus without a database. */
import { Server } from '@hocuspocus/server';

const [address, port] = process.argv[2].split(':');
const server = new Server({ address, port: Number(port), quiet: true });
// It forgets a document when the last connection to it closes.
await server.hocuspocus.openDirectConnection('list');
await server.listen();
