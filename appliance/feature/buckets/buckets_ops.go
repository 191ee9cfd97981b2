package buckets

import (
	"cmp"
	"context"
	"strings"

	"redhen/appliance/account/audit"
	"redhen/appliance/circle"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/buckets/bucketapi"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Buckets manages S3 buckets and their access keys.
type Buckets struct {
	Circle  *circle.Circle
	Buckets bucket.Buckets
	Audit   *audit.Log
}

// Operations returns the operations of this family.
func (s Buckets) Operations() []ops.Operation {
	return []ops.Operation{
		ops.Bind(bucketapi.ListBuckets, s.list),
		ops.Bind(bucketapi.CreateBucket, s.create),
		ops.BindAction(bucketapi.DeleteBucket, s.remove),
		ops.BindAction(bucketapi.RestoreBucket, s.restore),
		ops.BindAction(bucketapi.PurgeBucketHistory, s.purgeHistory),
		ops.BindAction(bucketapi.SetBucketRole, s.setRole),
		ops.BindAction(bucketapi.ProtectBucket, s.protect),
		ops.BindAction(bucketapi.SetBucketPublic, s.setPublic),
		ops.BindAction(bucketapi.SetBucketCORS, s.setCORS),
		ops.Bind(bucketapi.RollBackBucket, s.rollBack),
		ops.Bind(bucketapi.ListAccessKeys, s.listKeys),
		ops.Bind(bucketapi.CreateAccessKey, s.createKey),
		ops.BindAction(bucketapi.RevokeAccessKey, s.revokeKey),
	}
}

func (s Buckets) list(_ context.Context, by api.Caller, in api.UserRequest) ([]bucketapi.Bucket, error) {
	logins, err := ops.LoginNamesByID(s.Circle)
	if err != nil {
		return nil, err
	}
	var user ident.AccountID
	if in.As != "" {
		if user, err = ops.ActingUser(s.Circle, in.As, ""); err != nil {
			return nil, err
		}
	}
	all, err := s.Buckets.All()
	list := []bucketapi.Bucket{}
	for _, b := range all {
		if user == "" || isBucketVisible(by, user, b) {
			list = append(list, toAPIBucket(b, logins))
		}
	}
	return list, err
}

// isBucketVisible reports whether a caller who acts for user may know of a bucket. Over the network,
// only its managers know of a deleted bucket.
func isBucketVisible(by api.Caller, user ident.AccountID, b bucket.Bucket) bool {
	right := b.PermissionOf(user)
	return right == circlestate.PermissionManage || right > circlestate.PermissionNone && (by.IsAtMachine() || b.DeletedAt.IsZero())
}

// find returns a bucket and the user who acts. A caller on the network cannot tell another person's
// bucket from a missing one.
func (s Buckets) find(ctx context.Context, by api.Caller, in bucketapi.BucketRequest) (bucket.Bucket, ident.AccountID, error) {
	found, err := s.Buckets.ByName(ctx, in.Bucket)
	if err != nil || !by.IsAtMachine() && !isBucketVisible(by, by.Account, found) {
		return bucket.Bucket{}, "", cmp.Or[error](err, bucket.ErrNoSuchBucket)
	}
	user, err := ops.ActingUser(s.Circle, in.As, found.OwnerID)
	return found, user, err
}

func toAPIBucket(b bucket.Bucket, logins map[ident.AccountID]string) bucketapi.Bucket {
	out := bucketapi.Bucket{
		Name: b.Name, OwnerLogin: logins[b.OwnerID], Members: map[string]string{}, CreatedAt: b.CreatedAt,
		IsProtected: b.IsProtected, IsService: b.IsService, IsDeleted: !b.DeletedAt.IsZero(),
		PublicPrefixes: b.PublicPrefixes, IsListable: b.IsListable, CORSOrigins: b.CORSOrigins(),
	}
	for _, m := range b.Members {
		out.Members[logins[m.Account]] = bucket.RoleName(m.Permission)
	}
	return out
}

func (s Buckets) create(ctx context.Context, _ api.Caller, in bucketapi.CreateBucketRequest) (bucketapi.Bucket, error) {
	user, err := ops.ActingUser(s.Circle, in.As, "")
	if err != nil {
		return bucketapi.Bucket{}, err
	}
	created, err := s.Buckets.Create(ctx, user, in.Name, !in.IsUnprotected)
	if err != nil {
		return bucketapi.Bucket{}, err
	}
	logins, err := ops.LoginNamesByID(s.Circle)
	return toAPIBucket(created, logins), err
}

// manage calls change with the user who acts and the name of the bucket, if that user manages it.
func (s Buckets) manage(ctx context.Context, by api.Caller, in bucketapi.BucketRequest, change func(context.Context, ident.AccountID, string) error) error {
	switch found, user, err := s.find(ctx, by, in); {
	case err != nil:
		return err
	case found.IsService:
		return i18n.Refusal(api.CodeBadRequest, "bucket.error.of-service")
	case found.PermissionOf(user) < circlestate.PermissionManage:
		return bucket.ErrAccessDenied
	default:
		return change(ctx, user, found.Name)
	}
}

// manageObjects is like manage, but also accepts the bucket of a service. change must check the role.
func (s Buckets) manageObjects(ctx context.Context, by api.Caller, in bucketapi.BucketRequest, change func(context.Context, ident.AccountID, string) error) error {
	found, user, err := s.find(ctx, by, in)
	if err != nil {
		return err
	}
	return change(ctx, user, found.Name)
}

func (s Buckets) setPublic(ctx context.Context, by api.Caller, in bucketapi.BucketPublicRequest) error {
	return s.manageObjects(ctx, by, in.BucketRequest, func(ctx context.Context, user ident.AccountID, name string) error {
		err := s.Buckets.SetPublic(ctx, user, name, in.Prefixes, in.IsListable)
		ops.AuditFor(s.Audit, by, user).RecordCommand(err, user, audit.AccessChanged, name)
		return err
	})
}

func (s Buckets) setCORS(ctx context.Context, by api.Caller, in bucketapi.BucketCORSRequest) error {
	return s.manageObjects(ctx, by, in.BucketRequest, func(ctx context.Context, user ident.AccountID, name string) error {
		rules, err := bucket.CORSRulesFor(strings.Join(in.Origins, " "))
		if err != nil {
			return err
		}
		return s.Buckets.SetCORS(ctx, user, name, rules)
	})
}

func (s Buckets) remove(ctx context.Context, by api.Caller, in bucketapi.BucketRequest) error {
	return s.manage(ctx, by, in, s.Buckets.SoftDelete)
}

func (s Buckets) restore(ctx context.Context, by api.Caller, in bucketapi.BucketRequest) error {
	return s.manage(ctx, by, in, s.Buckets.Undelete)
}

func (s Buckets) purgeHistory(ctx context.Context, by api.Caller, in bucketapi.BucketRequest) error {
	return s.manageObjects(ctx, by, in, s.Buckets.PurgeHistory)
}

func (s Buckets) setRole(ctx context.Context, by api.Caller, in bucketapi.BucketMemberRequest) error {
	return s.manage(ctx, by, in.BucketRequest, func(ctx context.Context, user ident.AccountID, name string) error {
		member, err := ops.AccountByID(s.Circle, in.MemberID)
		if in.MemberID == "" {
			member, err = s.Circle.Account(in.Login)
		}
		if err != nil {
			return err
		}
		err = s.Buckets.SetRole(ctx, user, name, member.ID, in.Role)
		ops.AuditFor(s.Audit, by, user).RecordCommand(err, user, audit.AccessChanged, name)
		return err
	})
}

func (s Buckets) protect(ctx context.Context, by api.Caller, in bucketapi.ProtectBucketRequest) error {
	if !in.On && by.Credential == api.BySession && !by.IsConfirmed { // a stolen session must not destroy the history
		return api.ErrUnconfirmed
	}
	return s.manage(ctx, by, in.BucketRequest, func(ctx context.Context, user ident.AccountID, name string) error {
		return s.Buckets.SetProtected(ctx, user, name, in.On)
	})
}

func (s Buckets) rollBack(ctx context.Context, by api.Caller, in bucketapi.RollbackRequest) (bucketapi.RollbackResult, error) {
	var out bucketapi.RollbackResult
	err := s.manageObjects(ctx, by, in.BucketRequest, func(ctx context.Context, user ident.AccountID, name string) error {
		result, err := s.Buckets.Rollback(ctx, user, name, in.To)
		out = bucketapi.RollbackResult(result)
		return err
	})
	return out, err
}

func toAPIAccessKey(k bucket.Key) bucketapi.AccessKey {
	return bucketapi.AccessKey{ID: k.ID, Bucket: k.BucketName, Label: k.Label, IsReadOnly: k.IsReadOnly, IsExposed: k.IsExposed, CreatedAt: k.CreatedAt}
}

func (s Buckets) listKeys(_ context.Context, _ api.Caller, in api.UserRequest) ([]bucketapi.AccessKey, error) {
	user, err := ops.ActingUser(s.Circle, in.As, "")
	if err != nil {
		return nil, err
	}
	keys, err := s.Buckets.Keys(user)
	list := []bucketapi.AccessKey{}
	for _, k := range keys {
		list = append(list, toAPIAccessKey(k))
	}
	return list, err
}

func (s Buckets) createKey(ctx context.Context, by api.Caller, in bucketapi.AccessKeyRequest) (bucketapi.AccessKey, error) {
	user, err := ops.ActingUser(s.Circle, in.As, "")
	if in.Bucket != "" {
		_, user, err = s.find(ctx, by, bucketapi.BucketRequest{Bucket: in.Bucket, As: in.As})
	}
	if err != nil {
		return bucketapi.AccessKey{}, err
	}
	key, err := s.Buckets.CreateKey(ctx, user, bucket.KeyOptions{Bucket: in.Bucket, Label: in.Label, IsReadOnly: in.IsReadOnly})
	ops.AuditFor(s.Audit, by, user).RecordCommand(err, user, audit.AccessKey, key.Label, key.RecordID())
	out := toAPIAccessKey(key)
	out.Secret = key.Secret
	return out, err
}

func (s Buckets) revokeKey(ctx context.Context, _ api.Caller, in bucketapi.RevokeAccessKeyRequest) error {
	key, err := s.Buckets.LookupKey(ctx, in.ID)
	if err != nil {
		return err
	}
	user, err := ops.ActingUser(s.Circle, in.As, key.Account)
	if err != nil {
		return err
	}
	return s.Buckets.RevokeKey(ctx, user, key.ID)
}
