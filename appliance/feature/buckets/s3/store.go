package s3

import (
	"context"
	"errors"
	"strings"

	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/buckets/s3/s3error"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
)

var (
	errNoSuchKey          = s3error.NoSuchKey.Withf("The object does not exist.")
	errNoSuchUpload       = s3error.NoSuchUpload.Withf("The upload does not exist. It may have been completed or aborted, or it may have expired.")
	errPreconditionFailed = s3error.PreconditionFailed.Withf("A condition of the request does not hold.")
	errLeaseLost          = s3error.AccessDenied.Withf("The run of the service that had this access key has ended.")
)

// store reads and writes the catalog of one bucket for one access key. It applies the fencing and
// consistency rules to every operation.
type store struct {
	space  *raftnode.Space
	bucket bucket.Bucket
	owner  owner
	author ident.AccountID
	run    *Run // nil for the keys of users

	isAnonymous   bool
	confirmUpload func(context.Context) error
}

// owner is the XML form of a bucket's owner.
type owner struct{ ID ident.AccountID }

// openStore checks that the request's access key may read or write the named bucket.
func (q *request) openStore(name string, isWrite bool) (store, error) {
	b, err := q.cfg.Buckets.Authorize(q.ctx, q.accessKey, name, isWrite)
	if err != nil {
		return store{}, err
	}
	s := store{space: q.cfg.Node.Space(b.ID), bucket: b, owner: owner{b.OwnerID}, author: q.accessKey.Account, run: q.run}
	s.confirmUpload = func(ctx context.Context) error { return q.cfg.Buckets.ConfirmUpload(ctx, b) }
	if s.run == nil || isWrite {
		return s, nil
	}
	lease, err := s.space.GetObject(q.ctx, catalog.LeaseName, raftnode.LocalRead)
	if errors.Is(err, catalog.ErrNotFound) || err == nil && lease.ETag != s.run.ID {
		err = errLeaseLost
	}
	return s, err
}

// consistency returns the mode for reads. Like websites, public objects stay available at a box that
// is cut off.
func (s store) consistency() raftnode.Consistency {
	if s.isAnonymous && s.space.Partitioned() {
		return raftnode.LocalRead
	}
	return raftnode.Linearizable
}

// fence returns the condition of every write. While a service runs, only that run may write.
func (s store) fence() catalog.ObjectCondition {
	if s.run != nil {
		return catalog.ObjectCondition{Name: catalog.LeaseName, Exists: true, ETag: s.run.ID}
	}
	return catalog.ObjectCondition{Name: catalog.LeaseName, Absent: true}
}

func objectName(key string) string { return catalog.ObjectPrefix + key }

// get returns the catalog entry of an object or an upload.
func (s store) get(ctx context.Context, name string) (catalog.Object, error) {
	o, err := s.space.GetObject(ctx, name, s.consistency())
	if errors.Is(err, catalog.ErrNotFound) {
		err = notFoundError(name)
	}
	return o, err
}

func notFoundError(name string) error {
	if strings.HasPrefix(name, catalog.UploadPrefix) {
		return errNoSuchUpload
	}
	return errNoSuchKey
}

// list returns one page of entries. Unlike in the catalog, a limit of zero gives an empty page.
func (s store) list(ctx context.Context, query catalog.ObjectQuery) (catalog.ObjectPage, error) {
	if query.Limit == 0 {
		return catalog.ObjectPage{}, nil
	}
	return s.space.ListObjects(ctx, query, s.consistency())
}

// checkFreeSpace fails if the disk is full. Writes that upload no data need this check, or their
// catalog entries could use up the disk's reserve.
func (s store) checkFreeSpace(ctx context.Context) error {
	_, err := s.space.UploadObject(ctx, strings.NewReader(""), 0)
	return err
}

// write commits w behind the fence, and returns the entry that it has stored, if any.
func (s store) write(ctx context.Context, w raftnode.ObjectWrite) (catalog.Object, error) {
	w.Conditions = append([]catalog.ObjectCondition{s.fence()}, w.Conditions...)
	w.KeepHistory = s.bucket.IsService && s.run == nil
	o, err := s.space.WriteObjects(ctx, s.author, w)
	if err == nil && w.Put != nil && s.run == nil { // no key can delete the bucket of a service
		return o, s.confirmUpload(ctx)
	}
	failed, ok := errors.AsType[*raftnode.ConditionError](err)
	if !ok {
		return o, err
	}
	c := w.Conditions[failed.Index]
	switch {
	case c.Name == catalog.LeaseName && s.run != nil:
		return o, errLeaseLost
	case c.Name == catalog.LeaseName:
		return o, s3error.AccessDenied.Withf("Only the running service may write to its bucket. Stop its runners first.")
	case !c.Version.IsZero():
		return o, s3error.ConditionalRequestConflict.Withf("The object changed during the request. Try again.")
	case failed.Exists:
		return o, errPreconditionFailed
	}
	return o, notFoundError(c.Name)
}
