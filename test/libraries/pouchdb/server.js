/** CouchDB's replication API over one database in memory, with the router that PouchDB's own tests use. */
import { createRequire } from 'node:module';
import memory from 'pouchdb-adapter-memory';
import Core from 'pouchdb-core';
import route from 'pouchdb-express-router';

// The router changes `request.query`, which needs its own version of Express.
const express = createRequire(import.meta.resolve('pouchdb-express-router'))('express');
const [host, port] = process.argv[2].split(':');
const notes = new (Core.plugin(memory))('notes', { adapter: 'memory' });

/** The router opens its database for each request, and never closes it. */
function Database() {
  return notes;
}

// That version computes ETags with MD4, which Node.js refuses.
express().disable('etag').use(route(Database)).listen(port, host);
