/** A simulated server in a world of its own, with clients whose messages take a millisecond each way. */
import { Duplex } from 'node:stream';
import pg from 'pg';
import { postgres } from '../../../../harness/databases/postgres/service.ts';
import { redis } from '../../../../harness/databases/redis/service.ts';
import { Keeper } from '../../../../harness/external/simulated/servers/keeper.ts';
import { SimulatedServer } from '../../../../harness/external/simulated/servers/server.ts';
import { EVENT, World } from '../../../../harness/simulator/world.ts';
import { requirePrograms } from '../../../support/programs.ts';

export async function startRig(kind, { seed = '1', settings = {}, ...options } = {}) {
  const rig = new Rig(seed, { program: { postgres, redis }[kind]({ settings }).findServer(), ...options });
  await rig.server.prepare();
  await rig.start();
  return rig;
}

class Rig {
  skewMs = 0;
  log = '';
  endings = [];
  failures = [];
  /** All that the server has sent, with the times. */
  trace = [];

  constructor(seed, options) {
    this.world = new World(seed);
    this.server = new SimulatedServer({
      id: 'db1',
      world: this.world,
      wall: () => this.world.wall() + this.skewMs,
      output: (text) => (this.log += text),
      exited: (ending) => this.endings.push(ending),
      fail: (error) => this.failures.push(error),
      ...options,
    });
  }

  get nowMs() {
    return this.world.now / 1e6;
  }

  sleep(ms) {
    return this.world.time.sleep(ms);
  }

  async start() {
    this.server.start();
    await this.sleep(200);
  }

  /** A function that passes segments on, late and in order. */
  #createLink(deliver) {
    const segments = [];
    return (segment) => {
      segments.push(segment);
      this.world.after(1, EVENT.message, () => deliver(segments.shift()));
    };
  }

  dial() {
    const send = this.#createLink((segment) => end.receive(segment));
    const socket = new Duplex({
      read() {},
      write: (bytes, _, done) => done(send(bytes)),
      final: (done) => done(send('end')),
    });
    const respond = this.#createLink((segment) => {
      this.trace.push(`${this.world.now} ${segment.toString('latin1')}`);
      if (typeof segment === 'string') socket.destroy(new Error(`connection: ${segment}`));
      else socket.push(segment);
    });
    const end = { receive() {}, send: respond, close: () => respond('end') };
    this.server.accept(end);
    socket.on('error', () => undefined);
    const exchange = (bytes) =>
      this.world.wait(({ resolve, reject }) => {
        if (socket.errored) reject(socket.errored);
        socket.once('error', reject).once('data', (data) => {
          socket.off('error', reject);
          resolve(data.toString('latin1'));
        });
        socket.write(bytes);
      });
    const connect = () => queueMicrotask(() => socket.emit('connect'));
    return Object.assign(socket, { exchange, reset: () => send('reset'), setNoDelay() {}, connect });
  }

  /** Returns a function that runs SQL, and gives the first value of the last statement. */
  async connectPostgres(database = 'postgres') {
    const socket = this.dial();
    const client = new pg.Client({ user: 'postgres', database, stream: () => socket });
    client.on('error', () => undefined);
    await this.world.time.until(client.connect());
    const sql = async (text, values) => {
      const results = await this.world.time.until(client.query({ text, values, rowMode: 'array' }));
      return [results].flat().at(-1).rows[0]?.[0];
    };
    return Object.assign(sql, { client, socket });
  }

  /** Returns a function that sends a command, and gives the response as it was sent. */
  connectRedis() {
    const socket = this.dial();
    const encode = (word) => `$${String(word).length}\r\n${word}\r\n`;
    return (...words) => socket.exchange(`*${words.length}\r\n${words.map(encode).join('')}`);
  }

  [Symbol.asyncDispose]() {
    return this.server.close();
  }
}

/** Skips the suite without the servers, and ends its keepers afterwards. */
export function useServers() {
  before(function () {
    requirePrograms(this, 'cc', 'pg_createcluster', 'redis-server');
  });
  after(() => Keeper.dismissIdle());
}
