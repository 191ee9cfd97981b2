//go:build bench

package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
)

// etcdCluster is a three-member etcd cluster with default settings.
type etcdCluster struct {
	testNetwork
	members    []processID
	httpClient *http.Client
}

func newEtcdCluster(t *testing.T) etcdCluster {
	e := etcdCluster{testNetwork: newTestNetwork(t, 3), httpClient: newHTTPClient()}
	var cluster []string
	for _, h := range e.houses {
		cluster = append(cluster, fmt.Sprintf("%s=http://%s:2380", h.name, h.publicAddr))
	}
	for _, h := range e.houses {
		peers, clients := fmt.Sprintf("http://%s:2380", h.publicAddr), fmt.Sprintf("http://%s:2379", h.lanAddr)
		e.members = append(e.members, h.startProgram(t, "etcd", "--name", h.name, "--data-dir", t.TempDir(), "--initial-cluster", strings.Join(cluster, ","),
			"--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers, "--listen-client-urls", clients, "--advertise-client-urls", clients))
	}
	e.waitUntilWritable(t)
	return e
}

// callAPI posts a request to the JSON gateway of the member in a house and decodes the response.
func (e etcdCluster) callAPI(ctx context.Context, at houseNamespace, path, body string, into any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, fmt.Sprintf("http://%s:2379/v3/%s", at.lanAddr, path), strings.NewReader(body))
	if err != nil {
		return err
	}
	var response bytes.Buffer
	if _, err := doRequest(e.httpClient, req, &response); err != nil {
		return err
	}
	return json.Unmarshal(response.Bytes(), into)
}

func (e etcdCluster) putKey(ctx context.Context, at houseNamespace) error {
	return e.callAPI(ctx, at, "kv/put", `{"key": "bm90ZQ==", "value": "ZWdncw=="}`, &struct{}{})
}

// putUntilAccepted returns when a write has been accepted. It starts another attempt every 100 ms,
// because writes that were forwarded to a dead leader never get a response.
func (e etcdCluster) putUntilAccepted(t *testing.T, at houseNamespace) {
	var attempts sync.WaitGroup
	defer attempts.Wait()
	ctx, cancel := context.WithTimeoutCause(t.Context(), waitTimeout, errors.New("etcd takes no write"))
	defer cancel()
	for ctx.Err() == nil {
		attempts.Go(func() {
			if e.putKey(ctx, at) == nil {
				cancel()
			}
		})
		select {
		case <-time.After(100 * time.Millisecond):
		case <-ctx.Done():
		}
	}
	if !errors.Is(ctx.Err(), context.Canceled) {
		t.Fatal(context.Cause(ctx))
	}
}

// waitUntilWritable waits until every member accepts writes.
func (e etcdCluster) waitUntilWritable(t *testing.T) {
	for _, h := range e.houses {
		e.putUntilAccepted(t, h)
	}
}

// leaderAndFollower returns the house of the leader and the house of one follower.
func (e etcdCluster) leaderAndFollower(t *testing.T) (leader, follower houseNamespace) {
	eventually(t, func() error {
		for i, h := range e.houses {
			var status struct {
				Header struct {
					MemberID string `json:"member_id"`
				}
				Leader string
			}
			if e.callAPI(t.Context(), h, "maintenance/status", "{}", &status) == nil && status.Leader == status.Header.MemberID {
				leader, follower = h, e.houses[(i+1)%len(e.houses)]
				return nil
			}
		}
		return errors.New("etcd has no leader")
	})
	return leader, follower
}
