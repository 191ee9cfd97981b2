//go:build night

package publicname

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/letsencrypt/pebble/v2/core"
	"github.com/letsencrypt/pebble/v2/db"
)

func TestPebble_FindsOrderByPaddedSerial(t *testing.T) {
	store := db.NewMemoryStore()
	if err := store.AddOrderByIssuedSerial(&core.Order{AccountID: "hens", CertificateObject: &core.Certificate{ID: "c763da1c61275e"}}); err != nil {
		t.Fatal(err)
	}
	request := httptest.NewRequest("GET", "/draft-ietf-acme-ari-03/renewalInfo/bXbM8eEGDX9JwdpzrwjPi4p3Plk.AMdj2hxhJ14", nil)
	withPaddedSerials(store, http.NotFoundHandler()).ServeHTTP(httptest.NewRecorder(), request)
	if order, err := store.GetOrderByIssuedSerial("00c763da1c61275e"); err != nil || order.AccountID != "hens" {
		t.Errorf("got %v, %v; want the order of hens", order, err)
	}
}
