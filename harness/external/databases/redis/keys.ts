/** Reads keys of Redis twice over: as a dump that restores them exactly, and as a row that compares well. */
import { isUtf8 } from 'node:buffer';
import { createHash } from 'node:crypto';
import type { Redis } from 'ioredis';
import { tryParseJson } from '../../../base/attempt.ts';
import type { Json, JsonObject } from '../../../base/json.ts';
import { parseExactly } from '../exact-json.ts';

/** Looks for each name in all databases, because Redis does not tell in which one a key has changed. */
const READ_KEYS = `
  local commands = { string = {'GET'}, hash = {'HGETALL'}, list = {'LRANGE', 0, -1}, set = {'SMEMBERS'},
    zset = {'ZRANGE', 0, -1, 'WITHSCORES'}, stream = {'XRANGE', '-', '+'}, ['ReJSON-RL'] = {'JSON.GET'} }
  local found = {}
  for database in string.gmatch(redis.call('INFO', 'keyspace'), 'db(%d+):') do
    redis.call('SELECT', database)
    for _, name in ipairs(ARGV) do
      local kind = redis.call('TYPE', name).ok
      if kind ~= 'none' then
        local command = commands[kind] or {'DUMP'}
        found[#found + 1] = { tonumber(database), name, kind, redis.call('PTTL', name), redis.call('DUMP', name),
          redis.call(command[1], name, unpack(command, 2)) }
      end
    end
  end
  return found`;
const BATCH = 1000;

type Found = [database: number, name: Buffer, type: Buffer, ttlMs: number, dump: Buffer, content: unknown];

export interface StoredKey {
  readonly database: number;
  /** In Latin-1, which keeps any bytes. */
  readonly name: string;
  readonly type: string;
  /** The earliest time of `performance.now()` at which it may expire, or infinity. */
  readonly expiresAt: number;
  readonly dump: Buffer;
  readonly content: unknown;
}

export const toBytes = (name: string): Buffer => Buffer.from(name, 'latin1');

/** Those that exist. */
export async function readKeys(client: Redis, names: readonly string[]): Promise<StoredKey[]> {
  const keys: StoredKey[] = [];
  for (let at = 0; at < names.length; at += BATCH) {
    // Redis rounds its clock to milliseconds.
    const sentAt = performance.now() - 1;
    const found = await client.callBuffer('EVAL', [
      READ_KEYS,
      0,
      ...names.slice(at, at + BATCH).map(toBytes),
    ]);
    for (const [database, name, type, ttlMs, dump, content] of found as Found[]) {
      const expiresAt = ttlMs < 0 ? Infinity : sentAt + ttlMs;
      keys.push({ database, name: name.toString('latin1'), type: String(type), expiresAt, dump, content });
    }
  }
  return keys;
}

export function toText(bytes: Buffer): string {
  return isUtf8(bytes) ? bytes.toString() : `base64:${bytes.toString('base64')}`;
}

export function toRow(key: StoredKey): JsonObject {
  return { key: toText(toBytes(key.name)), value: toValue(key), expires: key.expiresAt < Infinity };
}

function toValue({ type, content }: StoredKey): Json {
  const items = content as Buffer[];
  switch (type) {
    case 'string':
    case 'ReJSON-RL':
      return decode(content as Buffer);
    case 'hash':
      return toObject(items);
    case 'list':
      return items.map(decode);
    case 'set':
      return items.toSorted((a, b) => a.compare(b)).map(decode);
    case 'zset':
      return listPairs(items).map(([member, score]) => ({ member: decode(member), score: decode(score) }));
    case 'stream':
      // The id of an entry is the time.
      return (content as [Buffer, Buffer[]][]).map(([, fields]) => toObject(fields));
    default:
      return `${type} ${createHash('sha256')
        .update(content as Buffer)
        .digest('base64')}`;
  }
}

/** JSON is taken apart, so that one timestamp in it does not turn the whole value into noise. */
function decode(bytes: Buffer): Json {
  const text = toText(bytes);
  const isJson = /^(?:[[{]|-?\d+(?:\.\d*[1-9])?$)/.test(text) && tryParseJson(text) !== undefined;
  return isJson ? parseExactly(text) : text;
}

function toObject(items: readonly Buffer[]): JsonObject {
  return Object.fromEntries(listPairs(items).map(([field, value]) => [toText(field), decode(value)]));
}

function listPairs(items: readonly Buffer[]): Buffer[][] {
  return Array.from({ length: items.length / 2 }, (_, at) => items.slice(2 * at, 2 * at + 2));
}
