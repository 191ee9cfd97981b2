package stall

import (
	"io"
	"net"
	"testing"
)

func TestConnContext_ReportsAckedBytes(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	server, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	s := ConnContext(t.Context(), server).Value(socketKey{}).(socket)

	const size = 1000
	before := s.ackedBytes()
	server.Write(make([]byte, size))
	io.CopyN(io.Discard, client, size)
	client.Write([]byte("x")) // this segment carries the acknowledgement
	io.CopyN(io.Discard, server, 1)
	if got := s.ackedBytes() - before; got != size {
		t.Errorf("%d bytes are acknowledged, want %d", got, size)
	}
}
