package drain

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestHandler_DeliversErrorDuringUpload(t *testing.T) {
	srv := httptest.NewServer(Handler(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "no room", http.StatusInsufficientStorage)
	})))
	defer srv.Close()
	largeBody := strings.Repeat("x", 32<<20)
	for name, sent := range map[string]string{
		"reads when all is sent": fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(largeBody), largeBody),
		"tells no length":        fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(largeBody), largeBody),
		"reads meanwhile":        "Transfer-Encoding: chunked\r\n\r\n1\r\nx\r\n",
		"asks first":             "Content-Length: 10000000000\r\nExpect: 100-continue\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			c, err := net.Dial("tcp", srv.Listener.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			if _, err := io.WriteString(c, "PUT / HTTP/1.1\r\nHost: box\r\n"+sent); err != nil {
				t.Fatal(err)
			}
			c.SetDeadline(time.Now().Add(readIdleTimeout - time.Second))
			res, err := http.ReadResponse(bufio.NewReader(c), nil)
			if err != nil {
				t.Fatal(err)
			}
			if text, err := io.ReadAll(res.Body); err != nil || res.StatusCode != 507 || string(text) != "no room\n" {
				t.Errorf("%s: %q, %v", res.Status, text, err)
			}
		})
	}
}
