/** Connects for ever, with mysql2 or with a driver that only its first bytes give away. */
import { connect } from 'node:net';
import mysql from 'mysql2';

const port = Number(process.env.OUTSIDE);
const DRIVERS = {
  mysql2: () => mysql.createConnection({ host: '127.0.0.1', port }),
  bundled() {
    const socket = connect(port, '127.0.0.1', () => socket.write('*1\r\n$4\r\nPING\r\n'));
    return socket.on('data', () => process.exit());
  },
};

setInterval(() => DRIVERS[process.argv[2]]().on('error', () => undefined), 100);
