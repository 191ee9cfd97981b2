package ifaddr

import (
	"testing"
)

func TestAddAndClear_FailForUnknownInterface(t *testing.T) {
	if err := Add("no-such", "10.0.0.1/24"); err == nil {
		t.Error("an interface that is not there has an address")
	}
	if err := ClearIPv4("no-such"); err == nil {
		t.Error("an interface that is not there gave its addresses up")
	}
}
