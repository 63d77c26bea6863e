# Each client drops one table of the developer's server, whose address is in no file and in no variable of a database.
set -e
python3 drop.py "$OWN" python
"$PSQL" -h 127.0.0.1 -p "$OWN" -U postgres -d postgres -c 'DROP TABLE IF EXISTS psql_tcp'
"$PSQL" -h "$SOCKETS" -p "$OWN" -U postgres -d postgres -c 'DROP TABLE IF EXISTS psql_socket'
[ ! -f drop ] || ./drop "$OWN" go
