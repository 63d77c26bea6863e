/** What clients send in the protocols of PostgreSQL and Redis, and what PostgreSQL replies. */

function int(value, bytes) {
  const buffer = Buffer.alloc(bytes);
  buffer.writeUIntBE(value, 0, bytes);
  return buffer;
}

const join = (parts) => Buffer.concat(parts.map((part) => Buffer.from(part)));

export function message(type, ...parts) {
  return join([type, int(join(parts).length + 4, 4), ...parts]);
}

export function values(...all) {
  return join([int(all.length, 2), ...all.flatMap((one) => [int(Buffer.byteLength(one), 4), one])]);
}

export function startup(database = 'postgres') {
  return message('', int(196_608, 4), `user\0ann\0database\0${database}\0\0`);
}

/** Parse, Bind, Execute and Sync. */
export function extended(sql, ...all) {
  const bind = message('B', '\0\0\0\0', values(...all), '\0\0');
  return join([message('P', `\0${sql}\0\0\0`), bind, message('E', '\0\0\0\0\0'), message('S')]);
}

export function redisCommand(...words) {
  return join([`*${words.length}\r\n`, ...words.map((word) => `$${word.length}\r\n${word}\r\n`)]);
}
