package boot

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"redhen/appliance/files/budget"
	"redhen/provision/testtier/testkit"
)

func TestLimitConns_ClosesOldestConnection(t *testing.T) {
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ConnState = limitConns(2)
	server.Start()
	defer server.Close()
	var idle [2]net.Conn
	for i := range idle {
		conn, err := net.Dial("tcp", server.Listener.Addr().String())
		testkit.Must(t, err)
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(time.Minute))
		idle[i] = conn
	}
	resp, err := server.Client().Get(server.URL)
	testkit.Must(t, err)
	resp.Body.Close()
	if _, err := idle[0].Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the oldest connection is not closed: %v", err)
	}
	io.WriteString(idle[1], "GET / HTTP/1.0\r\n\r\n")
	if _, err := idle[1].Read(make([]byte, 1)); err != nil {
		t.Errorf("the second connection gets no answer: %v", err)
	}
}

// A visitor may have 120 running and waiting requests for a service at another box.
func TestServeListener_KeepsBrowserWithinItsShare(t *testing.T) {
	keys := httptest.NewUnstartedServer(nil)
	keys.EnableHTTP2 = true
	keys.StartTLS()
	defer keys.Close()
	l, err := tls.Listen("tcp", "127.0.0.1:0", keys.TLS)
	testkit.Must(t, err)
	m := &machine{log: slog.New(slog.DiscardHandler), memoryBudget: budget.New()}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- m.serveListener(ctx, l, http.NotFoundHandler()) }()
	defer func() { stop(); <-done }()

	roots := keys.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
	conn, err := tls.Dial("tcp", l.Addr().String(), &tls.Config{RootCAs: roots, NextProtos: []string{"h2"}})
	testkit.Must(t, err)
	defer conn.Close()
	io.WriteString(conn, http2.ClientPreface)
	frame, err := http2.NewFramer(conn, conn).ReadFrame()
	testkit.Must(t, err)
	if n, ok := frame.(*http2.SettingsFrame).Value(http2.SettingMaxConcurrentStreams); !ok || n > 120 {
		t.Errorf("a browser may send %d requests at once", n)
	}
}
