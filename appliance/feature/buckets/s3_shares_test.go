//go:build long

package buckets_test

import (
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/buckets/bucketstest"
	"redhen/appliance/feature/buckets/s3"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/slots"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
)

func TestForRun_DoesNotCountTheProgramsOwnLinksAsVisitorTraffic(t *testing.T) {
	bucketstest.WithCircle(t, testFeatures, 1, func(t *testing.T, at []bucketstest.Client) {
		c := at[0]
		c.Expect("200", "PUT /eggs/a", "egg")
		lease := &catalog.Object{Name: catalog.LeaseName, ETag: "run"}
		_, err := c.Box.RaftNode().Space(c.Key.Bucket).WriteObjects(t.Context(), c.Key.Account, raftnode.ObjectWrite{Put: lease})
		must(t, err)
		exhausted := s3.NewHandler(s3.Config{
			Node: c.Box.RaftNode(), Buckets: bucketsOf(c.Box), Logger: slog.New(slog.DiscardHandler),
			ThrottleVisitor: func(w http.ResponseWriter, _ *http.Request, _ func() error) (http.ResponseWriter, error) {
				return w, io.EOF
			},
		})
		method, target, _ := strings.Cut(c.Presign("GET /eggs/a"), " ")
		for h, want := range map[http.Handler]int{exhausted: http.StatusServiceUnavailable, exhausted.ForRun(s3.Run{ID: "run", Key: c.Key}): http.StatusOK} {
			r := pagetest.NewRequest(t, method, appliancetest.BrowserOrigin+target, nil)
			r.RemoteAddr = c.From + ":1"
			pagetest.Serve(t, h, r.WithContext(slots.NewContext(r.Context(), slots.Anonymous(netip.MustParseAddr(c.From))))).WantStatus(want)
		}
	})
}
