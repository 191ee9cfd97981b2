package stall

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// pipeClient is the client of one download, and also the socket of the server's end. Like TCP with
// full buffers (tcp(7)), it acknowledges bytes as the client reads them.
type pipeClient struct {
	net.Conn
	result      chan error
	readBytes   atomic.Uint64
	unsentLimit atomic.Int64
}

func (c *pipeClient) ackedBytes() uint64     { return c.readBytes.Load() }
func (c *pipeClient) limitUnsentBytes(n int) { c.unsentLimit.Store(int64(n)) }
func (c *pipeClient) isBulk() bool           { return c.unsentLimit.Load() == bulkUnsentBytes }

// receive reads up to n bytes, and waits until the server is blocked again.
func (c *pipeClient) receive(n int64) {
	c.SetDeadline(time.Now().Add(time.Millisecond))
	got, _ := io.CopyN(io.Discard, c.Conn, n) // the handler's result shows any failure
	c.readBytes.Add(uint64(got))
	synctest.Wait()
}

// receivePastThreshold reads enough for a bulk transfer to start.
func (c *pipeClient) receivePastThreshold() {
	c.receive(bulkThresholdBytes)
	c.receive(maxWriteBytes)
}

type clientKey struct{}

// newDownloadServer returns a function that requests a response of send from one shared [Handler].
func newDownloadServer(t *testing.T, send func(http.ResponseWriter) error) func() *pipeClient {
	handler := Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Context().Value(clientKey{}).(*pipeClient).result <- send(w)
	}))
	return func() *pipeClient {
		client, server := net.Pipe()
		c := &pipeClient{Conn: client, result: make(chan error, 1)}
		ctx := context.WithValue(context.Background(), socketKey{}, c)
		ctx = context.WithValue(ctx, clientKey{}, c)
		l := make(pipeListener, 1)
		l <- server
		close(l)
		srv := &http.Server{Handler: handler, BaseContext: func(net.Listener) context.Context { return ctx }}
		srv.Serve(l)
		t.Cleanup(func() { client.Close(); srv.Close() })
		io.WriteString(client, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
		return c
	}
}

// sendBlocks writes count blocks of 1 MiB, as the download of a file does.
func sendBlocks(w http.ResponseWriter, count int) error {
	block := make([]byte, 1<<20)
	for range count {
		if _, err := w.Write(block); err != nil {
			return err
		}
	}
	return nil
}

func sendFile(w http.ResponseWriter) error { return sendBlocks(w, 5) }

func TestBulkTransfer_EndsOnlyIfStalled(t *testing.T) {
	pauseInTheMiddle := func(w http.ResponseWriter) error {
		err := sendBlocks(w, 3)
		time.Sleep(time.Hour)
		return errors.Join(err, sendBlocks(w, 1))
	}
	for _, c := range []struct {
		name         string
		send         func(http.ResponseWriter) error
		bytesPerStep int64 // read every 50 seconds
		isStalled    bool
	}{
		{"stalled client", sendFile, 0, true},
		{"client below the minimum rate", sendFile, maxWriteBytes / 4, true},
		{"slow client", sendFile, maxWriteBytes, false},
		{"quiet handler", pauseInTheMiddle, maxWriteBytes, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			client := newDownloadServer(t, c.send)()
			client.receivePastThreshold()
			if !client.isBulk() {
				t.Fatalf("%s: no bulk transfer has started", c.name)
			}
			start := time.Now()
			var err error
			for isRunning := true; isRunning; {
				select {
				case err = <-client.result:
					isRunning = false
				case <-time.After(50 * time.Second):
					client.receive(c.bytesPerStep)
				}
			}
			elapsed := time.Since(start)
			endedInTime := errors.Is(err, os.ErrDeadlineExceeded) && elapsed >= Timeout && elapsed <= Timeout+2*progressInterval
			if c.isStalled && !endedInTime || !c.isStalled && err != nil {
				t.Errorf("%s: %v after %v", c.name, err, elapsed)
			}
		})
	}
}

func TestBulkTransfer_EndsStalledFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := newDownloadServer(t, func(w http.ResponseWriter) error {
			sendBlocks(w, 3)
			time.Sleep(time.Hour)
			io.WriteString(w, "end")
			return http.NewResponseController(w).Flush()
		})()
		client.receivePastThreshold()
		client.receive(2 << 20)
		if err := <-client.result; !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("got %v, want a timeout", err)
		}
	})
}

// TestBulkTransfer_WaitsForLastBytes has a client that needs minutes for the kernel's queue, behind
// which the end of the response waits.
func TestBulkTransfer_WaitsForLastBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := newDownloadServer(t, func(w http.ResponseWriter) error {
			err := sendBlocks(w, 3)
			time.Sleep(time.Second)
			return err
		})()
		client.receivePastThreshold()
		client.receive(2 << 20)
		time.Sleep(5 * Timeout)
		client.SetDeadline(time.Now().Add(time.Second))
		if rest, _ := io.ReadAll(client); string(rest) != "\r\n0\r\n\r\n" {
			t.Errorf("the response ends with %q", rest)
		}
	})
}

func TestBulkTransfer_LimitsSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		request := newDownloadServer(t, sendFile)
		idle := request()
		idle.receive(maxWriteBytes)
		if idle.isBulk() {
			t.Error("a client below the threshold has a slot")
		}
		var clients []*pipeClient
		for i := range maxBulkTransfers + 1 {
			c := request()
			c.receivePastThreshold()
			if got, want := c.isBulk(), i < maxBulkTransfers; got != want {
				t.Errorf("client %d: bulk transfer is %v, want %v", i, got, want)
			}
			clients = append(clients, c)
		}
		first, last := clients[0], clients[maxBulkTransfers]
		first.Close()
		synctest.Wait()
		if got := first.unsentLimit.Load(); got != maxWriteBytes {
			t.Errorf("the queue after a bulk transfer has %d bytes, want %d", got, maxWriteBytes)
		}
		last.receive(1 << 20)
		if !last.isBulk() {
			t.Error("the free slot was not used")
		}
	})
}
