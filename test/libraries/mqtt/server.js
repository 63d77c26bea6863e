/** The broker Aedes, with its sessions in memory. */
import { createServer } from 'node:net';
import { Aedes } from 'aedes';

const [host, port] = process.argv[2].split(':');
const broker = await Aedes.createBroker();
createServer(broker.handle).listen(port, host);
