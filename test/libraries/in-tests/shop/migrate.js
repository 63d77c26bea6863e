require('./db').query(`
  CREATE TABLE orders (id serial PRIMARY KEY, state text DEFAULT 'open');
  CREATE TABLE payment (id serial PRIMARY KEY, order_id int REFERENCES orders)`);
