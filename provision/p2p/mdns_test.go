package p2p

import (
	"testing"
)

func TestHost_StartsAndStopsWithMDNS(t *testing.T) {
	a := newTestHost(t, Config{EnableMDNS: true})
	stop := startHost(t, a)
	stop()
}
