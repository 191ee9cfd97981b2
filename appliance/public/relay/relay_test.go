package relay

import (
	"context"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"redhen/provision/ident"
)

// TestRelay_KeepsIDAndServesMetrics checks that a relay keeps its ID across a restart, locks its
// state directory, and serves metrics.
func TestRelay_KeepsIDAndServesMetrics(t *testing.T) {
	cfg := Config{
		StateDir: t.TempDir(), ListenIP: netip.MustParseAddr("127.0.0.1"), MetricsAddr: "127.0.0.1:0",
		AllowedCircles: []ident.CircleID{ident.CircleID(strings.Repeat("ab", 16))},
	}
	var names []ident.BoxID
	for range 2 {
		r, err := Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Open(cfg); err == nil {
			t.Error("two relays on one directory")
		}
		name, port := r.IDAndPort()
		if names = append(names, name); port == 0 {
			t.Error("no port")
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- r.Run(ctx) }()
		resp, err := http.Get("http://" + r.metricsListener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if !strings.Contains(string(body), "go_goroutines") {
			t.Errorf("figures: %.200s", body)
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	if names[0] != names[1] {
		t.Errorf("names %v", names)
	}
	if _, err := Open(Config{}); err == nil {
		t.Error("a relay opened without a state directory")
	}
}
