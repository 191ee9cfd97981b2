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

// etcd is a cluster of three, with the settings that it comes with.
type etcd struct {
	street
	members []process
	http    *http.Client
}

func newEtcd(t *testing.T) etcd {
	e := etcd{street: newStreet(t, 3), http: newClient()}
	var cluster []string
	for _, h := range e.houses {
		cluster = append(cluster, fmt.Sprintf("%s=http://%s:2380", h.name, h.public))
	}
	for _, h := range e.houses {
		peers, clients := fmt.Sprintf("http://%s:2380", h.public), fmt.Sprintf("http://%s:2379", h.home)
		e.members = append(e.members, h.start(t, "etcd", "--name", h.name, "--data-dir", t.TempDir(), "--initial-cluster", strings.Join(cluster, ","),
			"--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers, "--listen-client-urls", clients, "--advertise-client-urls", clients))
	}
	e.settle(t)
	return e
}

func (e etcd) call(ctx context.Context, at house, path, body string, into any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, fmt.Sprintf("http://%s:2379/v3/%s", at.home, path), strings.NewReader(body))
	if err != nil {
		return err
	}
	var answer bytes.Buffer
	if _, err := fetch(e.http, req, &answer); err != nil {
		return err
	}
	return json.Unmarshal(answer.Bytes(), into)
}

func (e etcd) put(ctx context.Context, at house) error {
	return e.call(ctx, at, "kv/put", `{"key": "bm90ZQ==", "value": "ZWdncw=="}`, &struct{}{})
}

// putSoon returns when a write is accepted. It begins another every 100 ms: those for a dead leader are never answered.
func (e etcd) putSoon(t *testing.T, at house) {
	var tries sync.WaitGroup
	defer tries.Wait()
	ctx, end := context.WithTimeoutCause(t.Context(), patience, errors.New("etcd takes no write"))
	defer end()
	for ctx.Err() == nil {
		tries.Go(func() {
			if e.put(ctx, at) == nil {
				end()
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

// settle returns when every member takes writes.
func (e etcd) settle(t *testing.T) {
	for _, h := range e.houses {
		e.putSoon(t, h)
	}
}

// roles returns the house of the leader, and another.
func (e etcd) roles(t *testing.T) (leader, follower house) {
	soon(t, func() error {
		for i, h := range e.houses {
			var status struct {
				Header struct {
					Member string `json:"member_id"`
				}
				Leader string
			}
			if e.call(t.Context(), h, "maintenance/status", "{}", &status) == nil && status.Leader == status.Header.Member {
				leader, follower = h, e.houses[(i+1)%len(e.houses)]
				return nil
			}
		}
		return errors.New("etcd has no leader")
	})
	return leader, follower
}
