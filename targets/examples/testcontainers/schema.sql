-- One concert with one free seat.
CREATE TABLE concert (id integer PRIMARY KEY, free_seats integer NOT NULL);
INSERT INTO concert VALUES (1, 1);
