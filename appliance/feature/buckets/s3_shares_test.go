//go:build long

package s3_test

import (
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/buckets/s3"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/slots"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
)

func TestForRun_DoesNotCountTheProgramsOwnLinksAsVisitorTraffic(t *testing.T) {
	withCircle(t, 1, func(t *testing.T, at []client) {
		c := at[0]
		c.expect("200", "PUT /eggs/a", "egg")
		lease := &catalog.Object{Name: catalog.LeaseName, ETag: "run"}
		_, err := c.box.RaftNode().Space(c.key.Bucket).WriteObjects(t.Context(), c.key.Account, raftnode.ObjectWrite{Put: lease})
		must(t, err)
		exhausted := s3.NewHandler(s3.Config{
			Node: c.box.RaftNode(), Buckets: bucketsOf(c.box), Logger: slog.New(slog.DiscardHandler),
			ThrottleVisitor: func(w http.ResponseWriter, _ *http.Request, _ func() error) (http.ResponseWriter, error) {
				return w, io.EOF
			},
		})
		method, target, _ := strings.Cut(c.presign("GET /eggs/a"), " ")
		for h, want := range map[http.Handler]int{exhausted: http.StatusServiceUnavailable, exhausted.ForRun(s3.Run{ID: "run", Key: c.key}): http.StatusOK} {
			r := pagetest.NewRequest(t, method, appliancetest.BrowserOrigin+target, nil)
			r.RemoteAddr = c.from + ":1"
			pagetest.Serve(t, h, r.WithContext(slots.NewContext(r.Context(), slots.Anonymous(netip.MustParseAddr(c.from))))).WantStatus(want)
		}
	})
}
