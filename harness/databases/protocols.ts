/** The table of the protocols. The name of each export is a value of `protocol`. Other code asks wire.ts. */
export { HTTP_PROTOCOL as http } from './http/protocol.ts';
export { MYSQL_PROTOCOL as mysql } from './mysql/protocol.ts';
export { POSTGRES_PROTOCOL as postgres } from './postgres/protocol.ts';
export { REDIS_PROTOCOL as redis } from './redis/protocol.ts';
