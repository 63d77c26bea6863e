const { Pool } = require('pg');

const { DB_HOST: host, DB_PORT: port, DB_USER: user, DB_NAME: database } = process.env;

module.exports = new Pool({ host, port, user, database, allowExitOnIdle: true });
