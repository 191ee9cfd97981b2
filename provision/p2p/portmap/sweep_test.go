package portmap

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

type mapping struct {
	outside, inside               uint16
	protocol, client, description string
}

// table lists mappings by index, and answers an index past the end with an error
// (WANIPConnection:1, section 2.4.14). Deleting moves the later ones up (section 2.4.17).
type table []mapping

func (m *table) GetGenericPortMappingEntryCtx(_ context.Context, i uint16) (string, uint16, string, uint16, string, bool, string, uint32, error) {
	if int(i) >= len(*m) {
		return "", 0, "", 0, "", false, "", 0, errors.New("SpecifiedArrayIndexInvalid")
	}
	e := (*m)[i]
	return "", e.outside, e.protocol, e.inside, e.client, true, e.description, 0, nil
}

func (m *table) DeletePortMappingCtx(_ context.Context, _ string, outside uint16, protocol string) error {
	*m = slices.DeleteFunc(*m, func(e mapping) bool { return e.outside == outside && e.protocol == protocol })
	return nil
}

func (*table) LocalAddr() net.IP { return net.IPv4(192, 168, 1, 5) }

func TestSweep_RemovesOnlyOwnWebPorts(t *testing.T) {
	others := table{
		{4717, 4717, "TCP", "192.168.1.5", "libp2p"},
		{8080, 80, "TCP", "192.168.1.6", "libp2p"},
		{80, 80, "TCP", "192.168.1.5", "by hand"},
		{443, 443, "UDP", "192.168.1.5", "libp2p"},
	}
	router := append(table{{31000, 80, "TCP", "192.168.1.5", "libp2p"}, {32000, 443, "TCP", "192.168.1.5", "libp2p"}}, others...)
	if err := sweepGateway(t.Context(), &router, []int{80, 443}); err != nil || !slices.Equal(router, others) {
		t.Errorf("left: %v, %v", router, err)
	}
}

func TestKeeper_MapsMorePortsOnlyWhileWanted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var wanted atomic.Bool
		var all []*fake
		k := Keeper{Port: 1, More: []int{80, 443}, WantsMore: wanted.Load, Log: slog.New(slog.DiscardHandler), Said: func(Says, []netip.AddrPort) {}}
		k.Find = func(context.Context) (Mapper, error) {
			all = append(all, &fake{at: "8.0.0.1:1"})
			return all[len(all)-1], nil
		}
		go k.Run(t.Context())
		for i, want := range []int{2, 4, 2} {
			time.Sleep(time.Minute)
			synctest.Wait()
			if len(all) != i+1 || all[i].asked != want || i > 0 && !all[i-1].closed {
				t.Fatalf("step %d: %d sessions with the router, the last with %d ports", i, len(all), all[len(all)-1].asked)
			}
			wanted.Store(!wanted.Load())
		}
	})
}
