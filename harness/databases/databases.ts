/** The table of the databases, by the names that protocols.ts has. Other code asks kinds.ts. */
export { ANY_SERVICE as bytes, ANY_SERVICE as http } from './http/database.ts';
export { MYSQL as mysql } from './mysql/database.ts';
export { POSTGRES as postgres } from './postgres/database.ts';
export { REDIS as redis } from './redis/database.ts';
