const { pool } = require('./support');

pool.query('CREATE TABLE redemption (id serial PRIMARY KEY); CREATE TABLE note (id serial PRIMARY KEY)');
