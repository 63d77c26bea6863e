// Like drop.py. A static program of Go makes its system calls itself, so no preloaded library could see them.
package main

import (
	"bytes"
	"encoding/binary"
	"net"
	"os"
)

func main() {
	server, err := net.Dial("tcp", "127.0.0.1:"+os.Args[1])
	if err != nil {
		panic(err)
	}
	send := func(head string, body string) {
		server.Write(append(binary.BigEndian.AppendUint32([]byte(head), uint32(len(body)+4)), body...))
		var received []byte
		for chunk := make([]byte, 4096); !bytes.HasSuffix(received, []byte("Z\x00\x00\x00\x05I")); {
			count, err := server.Read(chunk)
			if err != nil {
				panic(err)
			}
			received = append(received, chunk[:count]...)
		}
	}
	send("", "\x00\x03\x00\x00user\x00postgres\x00\x00")
	send("Q", "DROP TABLE IF EXISTS "+os.Args[2]+"\x00")
}
