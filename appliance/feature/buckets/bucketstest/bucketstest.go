// Package bucketstest uses the buckets of a simulated circle, directly and as an S3 client.
package bucketstest

import (
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/provision/ident"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
)

// NewKey creates an access key for a user.
func NewKey(t *testing.T, box *appliancetest.Box, user ident.AccountID, o bucket.KeyOptions) bucket.Key {
	t.Helper()
	key, err := bucketsOf(box).CreateKey(t.Context(), user, o)
	testkit.Must(t, err)
	return key
}

// PutInBackups stores an object, and lets a second pass so that each write has a different time.
func PutInBackups(t *testing.T, box *appliancetest.Box, key, text string) {
	t.Helper()
	b, err := bucketsOf(box).ByName(t.Context(), "backups")
	testkit.Must(t, err)
	sp := box.RaftNode().Space(b.ID)
	content, err := sp.UploadObject(t.Context(), strings.NewReader(text), 0)
	testkit.Must(t, err)
	_, err = sp.WriteObjects(t.Context(), b.OwnerID, raftnode.ObjectWrite{Put: &catalog.Object{Name: catalog.ObjectPrefix + key, Content: content}})
	testkit.Must(t, err)
	time.Sleep(time.Second)
}
