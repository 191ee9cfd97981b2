package publicname

import (
	"encoding/base64"
	"encoding/hex"
	"net/http"
	"path"
	"strings"

	"github.com/letsencrypt/pebble/v2/core"
	"github.com/letsencrypt/pebble/v2/db"
)

// withPaddedSerials works around a bug in Pebble 2.10.1, the ACME test server, which refuses to
// renew about one certificate in 256. A client identifies the certificate that it replaces by the
// DER encoding of the serial number (RFC 9773, section 4.1), which is padded with a leading zero
// byte if the top bit is set. Pebble indexes the certificate's order by the serial number without
// that byte, so it does not find the order. A client requests renewal information as soon as it has
// a certificate, and on that request the returned handler indexes the order by the padded number as
// well.
func withPaddedSerials(store *db.MemoryStore, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer next.ServeHTTP(w, r)
		_, encoded, _ := strings.Cut(path.Base(r.URL.Path), ".")
		serial, err := base64.RawURLEncoding.DecodeString(encoded)
		if !strings.Contains(r.URL.Path, "/renewalInfo/") || err != nil || len(serial) < 2 || serial[0] != 0 {
			return
		}
		padded := hex.EncodeToString(serial)
		if _, err := store.GetOrderByIssuedSerial(padded); err == nil {
			return
		}
		if order, err := store.GetOrderByIssuedSerial(padded[2:]); err == nil {
			order.RLock()
			alias := &core.Order{Order: order.Order, ID: order.ID, AccountID: order.AccountID, CertificateObject: &core.Certificate{ID: padded}}
			order.RUnlock()
			_ = store.AddOrderByIssuedSerial(alias) // fails only for an order without a certificate, and alias has one
		}
	})
}
