// Package bucket manages the S3 buckets of a circle and their access keys. A bucket is a shared
// space that stores objects instead of files. This package decides who may do what with a bucket,
// and package s3 implements the protocol.
package bucket

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// MaxBucketsPerUser limits the buckets that one user owns, so that an access key cannot use up the
// circle's spaces. Deleted buckets count while they can still be restored.
const MaxBucketsPerUser = 100

// Errors that the methods of [Buckets] return, in addition to those of [sharedspace.Spaces].
var (
	ErrNoSuchKey      = i18n.Refusal("no-access-key", "bucket.error.no-access-key")
	ErrNoSuchBucket   = i18n.Refusal("no-bucket", "bucket.error.no-bucket")
	ErrBeingDeleted   = errors.New("the bucket is being deleted")
	ErrAccessDenied   = i18n.Refusal("access-denied", "bucket.error.access-denied")
	ErrInvalidName    = i18n.Refusal("invalid-name", "bucket.error.invalid-name")
	ErrNameTaken      = i18n.Refusal("name-taken", "bucket.error.name-taken")
	ErrAlreadyOwned   = i18n.Refusal("bucket-exists", "bucket.error.bucket-exists")
	ErrInvalidLabel   = i18n.Refusal("invalid-label", "bucket.error.invalid-label", "n", sharedspace.MaxTitleLength)
	ErrInvalidRole    = i18n.Refusal("invalid-role", "bucket.error.invalid-role")
	ErrNotProtected   = i18n.Refusal("not-protected", "bucket.error.not-protected")
	ErrServiceRunning = i18n.Refusal("service-running", "bucket.error.service-running")
	ErrTooManyKeys    = i18n.Wrap("%w: %w", space.ErrLimitExceeded, i18n.Refusal("too-many-keys", "bucket.error.too-many-keys", "n", circlestate.MaxAppPasswords))
	ErrTooManyBuckets = i18n.Wrap("%w: %w", space.ErrLimitExceeded, i18n.Refusal("too-many-buckets", "bucket.error.too-many-buckets", "n", MaxBucketsPerUser))
	ErrProtected      = i18n.Wrap("%w: the bucket is protected", ErrAccessDenied)
)

// Buckets manages the buckets of a circle. A member with [circlestate.PermissionView] may read
// objects, one with PermissionAdd may also write and delete them, and one with PermissionManage may
// also change the bucket itself. Access keys reach the buckets of services too, but the methods
// that change a bucket's members or protection, or delete it, do not.
type Buckets struct {
	sharedspace.Spaces
	node *raftnode.Node
}

// New returns the manager for the buckets of the node's circle.
func New(node *raftnode.Node) Buckets {
	isPlainBucket := func(_ circlestate.View, sp circlestate.Space) bool { return sp.Bucket != nil && !sp.IsService() }
	return Buckets{sharedspace.Spaces{CircleState: node, MatchesKind: isPlainBucket}, node}
}

// Bucket describes a bucket as it is recorded in the circle state.
type Bucket struct {
	ID      ident.ShardID
	Name    string
	OwnerID ident.AccountID
	// Members does not include the owner.
	Members []circlestate.SpaceMember
	// DeletedAt is zero unless the bucket is soft-deleted.
	CreatedAt, DeletedAt   time.Time
	IsProtected, IsService bool
	FormerName             string // the name that a merge found taken, if any
	CORS                   []circlestate.CORSRule
	PublicPrefixes         []string // the empty prefix stands for all objects
	IsListable             bool     // anyone may list all keys
}

func fromRecord(sp circlestate.Space) Bucket {
	b := Bucket{
		ID: sp.ID, Name: sp.Name, OwnerID: sp.OwnerID, Members: sp.Members, CreatedAt: time.UnixMilli(sp.CreatedAt),
		IsProtected: sp.IsProtectedBucket(), IsService: sp.IsService(),
		FormerName: sp.FormerName, CORS: sp.Bucket.CORS, PublicPrefixes: sp.Bucket.PublicPrefixes, IsListable: sp.Bucket.IsListable,
	}
	if sp.DeletedAt != 0 {
		b.DeletedAt = time.UnixMilli(sp.DeletedAt)
	}
	return b
}

// IsPublic reports whether anyone may read the objects whose keys begin with key.
func (b Bucket) IsPublic(key string) bool {
	return circlestate.Bucket{PublicPrefixes: b.PublicPrefixes}.IsPublic(key)
}

// PermissionOf returns a user's permission in the bucket. Only the managers of a service have
// access to its bucket.
func (b Bucket) PermissionOf(user ident.AccountID) circlestate.Permission {
	p := circlestate.Space{OwnerID: b.OwnerID, Members: b.Members}.PermissionOf(user)
	if b.IsService && p < circlestate.PermissionManage {
		return circlestate.PermissionNone
	}
	return p
}

// All returns all buckets of the circle sorted by name, including soft-deleted buckets and those
// of services.
func (b Buckets) All() (list []Bucket, err error) {
	err = b.node.ViewCircleState(func(v circlestate.View) error {
		for _, sp := range v.Spaces() {
			if sp.Bucket != nil {
				list = append(list, fromRecord(sp))
			}
		}
		return nil
	})
	slices.SortFunc(list, func(x, y Bucket) int { return strings.Compare(x.Name, y.Name) })
	return list, err
}

// List is like [Buckets.All], but returns only the buckets that a user has access to.
func (b Buckets) List(user ident.AccountID) ([]Bucket, error) {
	list, err := b.All()
	return slices.DeleteFunc(list, func(x Bucket) bool { return x.PermissionOf(user) == circlestate.PermissionNone }), err
}

// Lookup returns the named bucket if the user has at least the given permission in it. Otherwise it
// returns [ErrNoSuchBucket] or [ErrAccessDenied].
func (b Buckets) Lookup(ctx context.Context, user ident.AccountID, name string, need circlestate.Permission) (Bucket, error) {
	return b.find(ctx, name, func(found Bucket) error {
		switch {
		case !found.DeletedAt.IsZero():
			return ErrNoSuchBucket
		case found.PermissionOf(user) < need:
			return ErrAccessDenied
		}
		return nil
	})
}

// ByName returns the named bucket, even if it is soft-deleted, without checking access rights.
func (b Buckets) ByName(ctx context.Context, name string) (Bucket, error) {
	return b.find(ctx, name, func(Bucket) error { return nil })
}

func (b Buckets) find(ctx context.Context, name string, check func(Bucket) error) (found Bucket, err error) {
	lookup := func(v circlestate.View) error {
		sp, _ := v.SpaceByName(name)
		if sp.Bucket == nil {
			return ErrNoSuchBucket
		}
		found = fromRecord(sp)
		return check(found)
	}
	if err = b.node.ViewCircleState(lookup); err != nil && b.catchUp(ctx) {
		err = b.node.ViewCircleState(lookup)
	}
	return found, err
}

// FindFirst returns the first of the names that belongs to a bucket that accept approves, even a
// soft-deleted one. It returns "" if there is none, after asking the other houses.
func (b Buckets) FindFirst(ctx context.Context, names []string, accept func(Bucket) bool) (found string, err error) {
	lookup := func(v circlestate.View) error {
		for _, name := range names {
			if sp, _ := v.SpaceByName(name); found == "" && sp.Bucket != nil && accept(fromRecord(sp)) {
				found = sp.Name
			}
		}
		return nil
	}
	if err = b.node.ViewCircleState(lookup); found == "" && b.catchUp(ctx) {
		err = b.node.ViewCircleState(lookup)
	}
	return found, err
}

const catchUpTimeout = 3 * time.Second

// catchUp waits until this box knows the latest circle state, and reports whether it does. Callers
// use it before they refuse a request, because a client may use a bucket or a key here immediately
// after creating it at another house.
func (b Buckets) catchUp(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	return !b.node.Partitioned() && b.node.ReadBarrier(ctx) == nil
}

// Create creates a bucket that the user owns. It returns [ErrAlreadyOwned] if the user can already
// write to a bucket of that name, and [ErrNameTaken] if anything else has the name.
func (b Buckets) Create(ctx context.Context, user ident.AccountID, name string, protected bool) (Bucket, error) {
	if circlestate.CheckBucketName(name) != nil {
		return Bucket{}, ErrInvalidName
	}
	err := b.node.ViewCircleState(func(v circlestate.View) error { return checkNewBucket(v, user, name) })
	if err == nil {
		err = b.CreateSpace(ctx, circlestate.Space{ID: ident.NewShardID(), Name: name, OwnerID: user, Bucket: &circlestate.Bucket{IsProtected: protected}})
	}
	if err != nil && !errors.Is(err, space.ErrNameCollision) {
		return Bucket{}, err
	}
	found, lookupErr := b.Lookup(ctx, user, name, circlestate.PermissionAdd)
	switch {
	case err == nil:
		return found, lookupErr
	case lookupErr == nil:
		return found, ErrAlreadyOwned
	}
	return Bucket{}, ErrNameTaken
}

func checkNewBucket(v circlestate.View, user ident.AccountID, name string) error {
	_, isLogin := v.AccountByName(name)
	_, isSpace := v.SpaceByName(name)
	owned := slices.DeleteFunc(v.Spaces(), func(sp circlestate.Space) bool { return sp.Bucket == nil || sp.OwnerID != user })
	switch {
	case v.FormatLevel() < circlestate.BucketMinFormatLevel:
		return space.ErrBoxOutdated
	case isLogin || isSpace || errors.Is(account.CheckLoginName(name), account.ErrReservedLoginName):
		return space.ErrNameCollision
	case len(owned) >= MaxBucketsPerUser:
		return ErrTooManyBuckets
	}
	return nil
}

// SetProtected turns the protection of a bucket on or off. A caller that acts for a user on the
// network must check the user's password before it turns protection off.
func (b Buckets) SetProtected(ctx context.Context, user ident.AccountID, name string, protected bool) error {
	return b.UpdateSpace(ctx, user, name, func(sp circlestate.Space) (*circlestate.Command, error) {
		return &circlestate.Command{SetBucket: &circlestate.SetBucket{Space: sp.ID, Bucket: circlestate.Bucket{IsProtected: protected}}}, nil
	})
}
