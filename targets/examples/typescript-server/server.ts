// A key-value store. GET /<key> reads a value, and PUT /<key> writes one.
// Each key belongs to one node, its owner. The other nodes forward requests to the owner, and cache its responses.
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { crc32 } from 'node:zlib';

const { LISTEN = '127.0.0.1:8080', SELF = LISTEN, NODES = SELF, DATA = '.' } = process.env;
const nodes = NODES.split(',');
const cache = new Map<string, string>();

function useFile(method: string, key: string, body: string): string {
  const file = join(DATA, `${encodeURIComponent(key)}.json`);
  if (method === 'PUT') {
    writeFileSync(`${file}.new`, body);
    renameSync(`${file}.new`, file);
  }
  return existsSync(file) ? readFileSync(file, 'utf8') : 'null';
}

async function forward(owner: string, method: string, key: string, body: string): Promise<string> {
  const signal = AbortSignal.timeout(300);
  const response = await fetch(`http://${owner}/${key}`, { method, body: body || null, signal });
  if (!response.ok) throw new Error(`${owner} responded with ${response.status}`);
  return response.text();
}

async function handle(method: string, key: string, body: string): Promise<string> {
  if (key === 'health') return 'true';
  const owner = nodes[crc32(key) % nodes.length];
  if (owner === SELF) return useFile(method, key, body);
  try {
    const value = await forward(owner, method, key, body);
    cache.set(key, value);
    return value;
  } catch (error) {
    if (method === 'GET') return cache.get(key) ?? 'null';
    throw error;
  }
}

const [host, port] = LISTEN.split(':');
createServer((request, response) => {
  const { method = 'GET', url = '/' } = request;
  text(request)
    .then(async (body) => response.end(await handle(method, url.slice(1), body)))
    .catch((error: unknown) => response.writeHead(503).end(String(error)));
}).listen(Number(port), host);
