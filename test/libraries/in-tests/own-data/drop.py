"""Drops a table of the PostgreSQL at a port, with no driver that splitbrain could know."""
import socket, struct, sys

def send(head, body):
    server.sendall(head + struct.pack('!i', len(body) + 4) + body)
    received = b''
    while not received.endswith(b'Z\0\0\0\5I'):
        chunk = server.recv(4096)
        assert chunk, received
        received += chunk

server = socket.create_connection(('127.0.0.1', int(sys.argv[1])))
send(b'', b'\0\3\0\0user\0postgres\0\0')
send(b'Q', f'DROP TABLE IF EXISTS {sys.argv[2]}\0'.encode())
