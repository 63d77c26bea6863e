-- Events with a limited number of seats, and their bookings.
CREATE TABLE event (id serial PRIMARY KEY, seats integer NOT NULL);
CREATE TABLE booking (id serial PRIMARY KEY, event_id integer NOT NULL REFERENCES event, guest text NOT NULL);
