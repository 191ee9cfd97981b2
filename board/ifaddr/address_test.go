package ifaddr

import (
	"testing"
)

func TestNoInterface(t *testing.T) {
	if err := Set("no-such", "10.0.0.1/24"); err == nil {
		t.Error("an interface that is not there has an address")
	}
	if err := Clear("no-such"); err == nil {
		t.Error("an interface that is not there gave its addresses up")
	}
}
