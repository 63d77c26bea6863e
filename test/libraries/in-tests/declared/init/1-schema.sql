CREATE TABLE note (id int PRIMARY KEY, likes int);
CREATE TABLE note (id int);
INSERT INTO note VALUES (1, 0);
