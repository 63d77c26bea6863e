/** ShareDB with its database in memory, and one empty list. */
import { Duplex } from 'node:stream';
import ShareDB from 'sharedb';
import { WebSocketServer } from 'ws';

const [host, port] = process.argv[2].split(':');
const backend = new ShareDB({ disableDocAction: true, disableSpaceDelimitedActions: true });
await new Promise((done) => backend.connect().get('lists', 'one').create([], done));

new WebSocketServer({ host, port }).on('connection', (socket) => {
  const write = (message, _encoding, done) => socket.send(JSON.stringify(message), () => done());
  const stream = new Duplex({ objectMode: true, read() {}, write });
  socket.on('message', (text) => stream.push(JSON.parse(text)));
  socket.on('close', () => stream.push(null)).on('error', console.log);
  backend.listen(stream);
});
