/**
 * Reads keys of Redis in a form that restores them exactly, and turns them into rows that compare well. A dump has the
 * absolute times at which the fields of a hash expire (Redis 7.4, Valkey 9), so such a hash is written anew.
 */
import { isUtf8 } from 'node:buffer';
import { hash } from 'node:crypto';
import type { Redis } from 'ioredis';
import { tryParseJson } from '../../base/attempt.ts';
import type { Json, JsonObject } from '../../base/json.ts';
import { parseExactly } from '../exact-json.ts';

/** Searches all databases, because Redis does not tell where a key has changed. Older servers refuse HPTTL. */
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
        local content, fieldTtls = redis.call(command[1], name, unpack(command, 2)), {}
        for at = 1, kind == 'hash' and #content / 2 or 0 do
          fieldTtls[at] = redis.pcall('HPTTL', name, 'FIELDS', 1, content[2 * at - 1])[1]
          if not fieldTtls[at] then break end
        end
        found[#found + 1] = { tonumber(database), name, kind, redis.call('PTTL', name), redis.call('DUMP', name),
          content, fieldTtls }
      end
    end
  end
  return found`;
const BATCH = 1000;

/** One key, as `READ_KEYS` returns it. The last two items are its content, and the times to live of its fields. */
type Found = [db: number, name: Buffer, type: Buffer, ttlMs: number, dump: Buffer, unknown, number[]];
type Command = [name: string, ...args: (string | number | Buffer)[]];

interface Expiring {
  /** In Latin-1, which keeps any bytes. */
  readonly name: string;
  /** The earliest time of `performance.now()` at which it may expire, or infinity. */
  readonly expiresAt: number;
}

export interface StoredKey extends Expiring {
  readonly database: number;
  readonly type: string;
  /** Absent for a hash with fields that expire. */
  readonly dump: Buffer | undefined;
  readonly content: unknown;
  /** Only a hash has fields. They take the place of its content. */
  readonly fields: readonly (Expiring & { readonly value: Buffer })[];
}

export const toBytes = (name: string): Buffer => Buffer.from(name, 'latin1');
export const toName = (bytes: Buffer): string => bytes.toString('latin1');

/** Returns the keys with these names that exist, in any database. */
export async function readKeys(client: Redis, names: readonly string[]): Promise<StoredKey[]> {
  const keys: StoredKey[] = [];
  for (let start = 0; start < names.length; start += BATCH) {
    // Redis rounds its clock to milliseconds.
    const sentAt = performance.now() - 1;
    const toTime = (ttlMs = -1): number => (ttlMs === -1 ? Infinity : sentAt + ttlMs);
    const batch = names.slice(start, start + BATCH).map(toBytes);
    const found = (await client.callBuffer('EVAL', [READ_KEYS, 0, ...batch])) as Found[];
    for (const [database, name, kind, ttlMs, dump, content, fieldTtls] of found) {
      const type = String(kind);
      const fields = listPairs(type === 'hash' ? (content as Buffer[]) : []).map(([id, value], at) => ({
        name: toName(id),
        value,
        expiresAt: toTime(fieldTtls[at]),
      }));
      const key = { database, name: toName(name), type, expiresAt: toTime(ttlMs), content, fields };
      keys.push({ ...key, dump: fieldTtls.every((ttl) => ttl === -1) ? dump : undefined });
    }
  }
  return keys;
}

export const listExpiries = (key: StoredKey | undefined): number[] =>
  (key ? [key, ...key.fields] : []).map(({ expiresAt }) => expiresAt).filter(Number.isFinite);

/** Returns the key without the fields that had expired by that time, or undefined if nothing of it is left. */
export function findAlive(key: StoredKey | undefined, time: number): StoredKey | undefined {
  if (key === undefined || key.expiresAt <= time) return undefined;
  const fields = key.fields.filter(({ expiresAt }) => expiresAt > time);
  return key.type === 'hash' && fields.length === 0 ? undefined : { ...key, fields };
}

/** Shifts the expiry times, so that the key and its fields have the same time to live `now` as they had `then`. */
export function renew(key: StoredKey, then: number, now: number): StoredKey {
  const shift = <T extends Expiring>(part: T): T =>
    part.expiresAt > then ? { ...part, expiresAt: part.expiresAt + now - then } : part;
  return { ...shift(key), fields: key.fields.map(shift) };
}

/** Returns `found` with the key or the fields of `before` that have expired, so that no expiry looks like a write. */
export function keepExpired(before: StoredKey, found: StoredKey | undefined): StoredKey | undefined {
  const now = performance.now();
  if (before.expiresAt <= now) return found ?? before;
  const key = found ?? { ...before, fields: [] };
  const present = new Set(key.fields.map(({ name }) => name));
  const expired = before.fields.filter(({ name, expiresAt }) => expiresAt <= now && !present.has(name));
  if (key.type !== 'hash' || expired.length === 0) return found;
  return { ...key, dump: undefined, fields: [...key.fields, ...expired] };
}

/** The commands that give the key this state. */
export function writeKey({ name, expiresAt, dump, fields }: StoredKey, now: number): Command[] {
  const key = toBytes(name);
  const toTtlMs = (time: number): number => (time < Infinity ? Math.ceil(time - now) + 1 : 0);
  if (dump !== undefined) return [['RESTORE', key, toTtlMs(expiresAt), dump, 'REPLACE']];
  const commands: Command[] = [['DEL', key]];
  commands.push(['HSET', key, ...fields.flatMap((field) => [toBytes(field.name), field.value])]);
  // Redis lists a field before those that got the same expiry earlier.
  for (const field of fields.toReversed())
    if (field.expiresAt < Infinity)
      commands.push(['HPEXPIRE', key, toTtlMs(field.expiresAt), 'FIELDS', 1, toBytes(field.name)]);
  return expiresAt < Infinity ? [...commands, ['PEXPIRE', key, toTtlMs(expiresAt)]] : commands;
}

export function toText(bytes: Buffer): string {
  return isUtf8(bytes) ? bytes.toString() : `base64:${bytes.toString('base64')}`;
}

/** A hash also expires if all its fields do. */
export function toRow(key: StoredKey | undefined): JsonObject | null {
  if (key === undefined) return null;
  const expires =
    key.expiresAt < Infinity || (key.type === 'hash' && listExpiries(key).length === key.fields.length);
  return { key: toText(toBytes(key.name)), value: toValue(key), expires };
}

function toValue({ type, content, fields }: StoredKey): Json {
  const items = content as Buffer[];
  switch (type) {
    case 'string':
    case 'ReJSON-RL':
      return decode(content as Buffer);
    case 'hash':
      return toObject(fields.flatMap(({ name, value }) => [toBytes(name), value]));
    case 'list':
      return items.map(decode);
    case 'set':
      return items.toSorted((a, b) => a.compare(b)).map(decode);
    case 'zset':
      return listPairs(items).map(([member, score]) => ({ member: decode(member), score: decode(score) }));
    case 'stream':
      // The id of an entry is the time.
      return (content as [Buffer, Buffer[]][]).map(([, entry]) => toObject(entry));
    default:
      return `${type} ${hash('sha256', content as Buffer, 'base64')}`;
  }
}

/** JSON is taken apart, so that one timestamp in it does not make the comparison ignore the whole value. */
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
