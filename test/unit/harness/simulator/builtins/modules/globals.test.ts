/** What a program changes outside its modules stays with its start. */
import assert from 'node:assert/strict';
import { useHosts } from './hosts.ts';

const PROPERTY = '{ value: v }';
/** A statement that stores `v`, and an expression that reads it. */
const CHANGES = [
  ['globalThis.likes = v', "typeof likes === 'undefined' ? 0 : likes"],
  ['likes = v', 'global.likes'],
  ["'use strict'; globalThis.likes = 0; likes = v", 'global.likes'],
  ["'use strict'; Function('return this')().likes = v", 'globalThis.likes'],
  ["globalThis[Symbol.for('likes')] = v", "globalThis[Symbol.for('likes')]"],
  ['globalThis.atob = v', 'atob'],
  [';escape = v', 'globalThis.escape'],
  ["require('fs').close = v", "require('node:fs').close"],
  [`Object.defineProperty(require('fs'), Symbol.for('q'), ${PROPERTY})`, "require('fs')[Symbol.for('q')]"],
  ["require('fs').promises.rm = v", "require('fs/promises').rm"],
  ['process.env.LIKES = v', 'process.env.LIKES'],
  ["process.on('likes', () => v)", "process.listeners('likes')[0]?.()"],
  ['Reflect.likes = v', 'globalThis.Reflect.likes'],
  ['BigInt.prototype.toJSON = v', '1n.toJSON'],
  ['Error.prepareStackTrace = v', 'Error.prepareStackTrace'],
  [`Object.defineProperty(Array.prototype, 'last', ${PROPERTY})`, '[].last'],
  [`Object.defineProperties(Symbol, { likes: ${PROPERTY} })`, 'Symbol.likes'],
  ["const http = require('http'); http.Server.prototype.likes = v", "require('http').Server.prototype.likes"],
];

describe("a host's globals", () => {
  const { start, write, endAll } = useHosts();
  const writeAccess = (set: string, get: string): string =>
    write({ 'main.cjs': `module.exports = { set(v) { ${set} }, get: () => ${get} };` });

  async function startOn(url: string) {
    const host = start();
    const { set, get } = (await host.import(url)).default;
    return { set: (value) => host.event(() => set(value)), get: () => host.event(get) };
  }

  for (const [set, get] of CHANGES)
    it(`should hide from other nodes, the harness and later runs: ${set}`, async () => {
      const url = writeAccess(set, get);
      const harness = (await import(url)).default;
      const before = harness.get();
      const [a, b, c] = [await startOn(url), await startOn(url), await startOn(url)];
      await a.set('a');
      await b.set('b');
      assert.deepEqual(
        [await a.get(), await b.get(), await c.get(), harness.get()],
        ['a', 'b', before, before],
      );
      endAll();
      assert.deepEqual([harness.get(), await (await startOn(url)).get()], [before, before]);
    });

  it('should undo any other change of a built-in class when the last program ends', async () => {
    const { defineProperty } = Object;
    const host = await startOn(writeAccess('Object.assign(Set.prototype, { likes: v })', 'new Set().likes'));
    await host.set(1);
    assert.equal(await host.get(), 1);
    endAll();
    assert.ok(!('likes' in Set.prototype));
    assert.equal(Object.defineProperty, defineProperty);
  });

  it('should lack what the same module has set in the harness', async () => {
    const url = write({ 'main.mjs': 'globalThis.store ??= []; export default store.push(1);' });
    try {
      await import(url);
      for (const host of [start(), start()]) assert.equal((await host.import(url)).default, 1);
      endAll();
      assert.deepEqual(Object.getOwnPropertyDescriptor(globalThis, 'store').value, [1]);
    } finally {
      delete globalThis.store;
    }
  });

  it('should still throw for an undeclared name', async () => {
    const host = await startOn(writeAccess("'use strict'; likes = v", 'likes'));
    await assert.rejects(host.set(1), /ReferenceError: likes is not defined/);
    await assert.rejects(host.get(), /ReferenceError: likes is not defined/);
  });
});
