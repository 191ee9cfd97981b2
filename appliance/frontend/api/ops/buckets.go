package ops

import (
	"cmp"
	"context"
	"strings"

	"redhen/appliance/account/audit"
	"redhen/appliance/circle"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/frontend/api"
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
func (s Buckets) Operations() []Operation {
	return []Operation{
		bind(api.ListBuckets, s.list),
		bind(api.CreateBucket, s.create),
		bindAction(api.DeleteBucket, s.remove),
		bindAction(api.RestoreBucket, s.restore),
		bindAction(api.PurgeBucketHistory, s.purgeHistory),
		bindAction(api.SetBucketRole, s.setRole),
		bindAction(api.ProtectBucket, s.protect),
		bindAction(api.SetBucketPublic, s.setPublic),
		bindAction(api.SetBucketCORS, s.setCORS),
		bind(api.RollBackBucket, s.rollBack),
		bind(api.ListAccessKeys, s.listKeys),
		bind(api.CreateAccessKey, s.createKey),
		bindAction(api.RevokeAccessKey, s.revokeKey),
	}
}

var errNoUserNamed = i18n.Refusal(api.CodeBadRequest, "ops.no-user")

// actingUser returns the user for whom a request acts. That is the one with the given login name,
// or else fallback, or else the only user of the circle.
func actingUser(c *circle.Circle, login string, fallback ident.AccountID) (ident.AccountID, error) {
	if login != "" {
		acc, err := c.Account(login)
		return acc.ID, err
	}
	if fallback != "" {
		return fallback, nil
	}
	all, err := c.Accounts()
	if err != nil || len(all) != 1 {
		return "", cmp.Or[error](err, errNoUserNamed)
	}
	return all[0].ID, nil
}

func (s Buckets) list(_ context.Context, by api.Caller, in api.UserRequest) ([]api.Bucket, error) {
	logins, err := loginNamesByID(s.Circle)
	if err != nil {
		return nil, err
	}
	var user ident.AccountID
	if in.As != "" {
		if user, err = actingUser(s.Circle, in.As, ""); err != nil {
			return nil, err
		}
	}
	all, err := s.Buckets.All()
	list := []api.Bucket{}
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
func (s Buckets) find(ctx context.Context, by api.Caller, in api.BucketRequest) (bucket.Bucket, ident.AccountID, error) {
	found, err := s.Buckets.ByName(ctx, in.Bucket)
	if err != nil || !by.IsAtMachine() && !isBucketVisible(by, by.Account, found) {
		return bucket.Bucket{}, "", cmp.Or[error](err, bucket.ErrNoSuchBucket)
	}
	user, err := actingUser(s.Circle, in.As, found.OwnerID)
	return found, user, err
}

func toAPIBucket(b bucket.Bucket, logins map[ident.AccountID]string) api.Bucket {
	out := api.Bucket{
		Name: b.Name, OwnerLogin: logins[b.OwnerID], Members: map[string]string{}, CreatedAt: b.CreatedAt,
		IsProtected: b.IsProtected, IsService: b.IsService, IsDeleted: !b.DeletedAt.IsZero(),
		PublicPrefixes: b.PublicPrefixes, IsListable: b.IsListable, CORSOrigins: b.CORSOrigins(),
	}
	for _, m := range b.Members {
		out.Members[logins[m.Account]] = bucket.RoleName(m.Permission)
	}
	return out
}

func (s Buckets) create(ctx context.Context, _ api.Caller, in api.CreateBucketRequest) (api.Bucket, error) {
	user, err := actingUser(s.Circle, in.As, "")
	if err != nil {
		return api.Bucket{}, err
	}
	created, err := s.Buckets.Create(ctx, user, in.Name, !in.IsUnprotected)
	if err != nil {
		return api.Bucket{}, err
	}
	logins, err := loginNamesByID(s.Circle)
	return toAPIBucket(created, logins), err
}

// manage calls change with the user who acts and the name of the bucket, if that user manages it.
func (s Buckets) manage(ctx context.Context, by api.Caller, in api.BucketRequest, change func(context.Context, ident.AccountID, string) error) error {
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
func (s Buckets) manageObjects(ctx context.Context, by api.Caller, in api.BucketRequest, change func(context.Context, ident.AccountID, string) error) error {
	found, user, err := s.find(ctx, by, in)
	if err != nil {
		return err
	}
	return change(ctx, user, found.Name)
}

func (s Buckets) setPublic(ctx context.Context, by api.Caller, in api.BucketPublicRequest) error {
	return s.manageObjects(ctx, by, in.BucketRequest, func(ctx context.Context, user ident.AccountID, name string) error {
		err := s.Buckets.SetPublic(ctx, user, name, in.Prefixes, in.IsListable)
		auditFor(s.Audit, by, user).RecordCommand(err, user, audit.AccessChanged, name)
		return err
	})
}

func (s Buckets) setCORS(ctx context.Context, by api.Caller, in api.BucketCORSRequest) error {
	return s.manageObjects(ctx, by, in.BucketRequest, func(ctx context.Context, user ident.AccountID, name string) error {
		rules, err := bucket.CORSRulesFor(strings.Join(in.Origins, " "))
		if err != nil {
			return err
		}
		return s.Buckets.SetCORS(ctx, user, name, rules)
	})
}

func (s Buckets) remove(ctx context.Context, by api.Caller, in api.BucketRequest) error {
	return s.manage(ctx, by, in, s.Buckets.SoftDelete)
}

func (s Buckets) restore(ctx context.Context, by api.Caller, in api.BucketRequest) error {
	return s.manage(ctx, by, in, s.Buckets.Undelete)
}

func (s Buckets) purgeHistory(ctx context.Context, by api.Caller, in api.BucketRequest) error {
	return s.manageObjects(ctx, by, in, s.Buckets.PurgeHistory)
}

func (s Buckets) setRole(ctx context.Context, by api.Caller, in api.BucketMemberRequest) error {
	return s.manage(ctx, by, in.BucketRequest, func(ctx context.Context, user ident.AccountID, name string) error {
		member, err := accountByID(s.Circle, in.MemberID)
		if in.MemberID == "" {
			member, err = s.Circle.Account(in.Login)
		}
		if err != nil {
			return err
		}
		err = s.Buckets.SetRole(ctx, user, name, member.ID, in.Role)
		auditFor(s.Audit, by, user).RecordCommand(err, user, audit.AccessChanged, name)
		return err
	})
}

func (s Buckets) protect(ctx context.Context, by api.Caller, in api.ProtectBucketRequest) error {
	if !in.On && by.Credential == api.BySession && !by.IsConfirmed { // a stolen session must not destroy the history
		return api.ErrUnconfirmed
	}
	return s.manage(ctx, by, in.BucketRequest, func(ctx context.Context, user ident.AccountID, name string) error {
		return s.Buckets.SetProtected(ctx, user, name, in.On)
	})
}

func (s Buckets) rollBack(ctx context.Context, by api.Caller, in api.RollbackRequest) (api.RollbackResult, error) {
	var out api.RollbackResult
	err := s.manageObjects(ctx, by, in.BucketRequest, func(ctx context.Context, user ident.AccountID, name string) error {
		result, err := s.Buckets.Rollback(ctx, user, name, in.To)
		out = api.RollbackResult(result)
		return err
	})
	return out, err
}

func toAPIAccessKey(k bucket.Key) api.AccessKey {
	return api.AccessKey{ID: k.ID, Bucket: k.BucketName, Label: k.Label, IsReadOnly: k.IsReadOnly, IsExposed: k.IsExposed, CreatedAt: k.CreatedAt}
}

func (s Buckets) listKeys(_ context.Context, _ api.Caller, in api.UserRequest) ([]api.AccessKey, error) {
	user, err := actingUser(s.Circle, in.As, "")
	if err != nil {
		return nil, err
	}
	keys, err := s.Buckets.Keys(user)
	list := []api.AccessKey{}
	for _, k := range keys {
		list = append(list, toAPIAccessKey(k))
	}
	return list, err
}

func (s Buckets) createKey(ctx context.Context, by api.Caller, in api.AccessKeyRequest) (api.AccessKey, error) {
	user, err := actingUser(s.Circle, in.As, "")
	if in.Bucket != "" {
		_, user, err = s.find(ctx, by, api.BucketRequest{Bucket: in.Bucket, As: in.As})
	}
	if err != nil {
		return api.AccessKey{}, err
	}
	key, err := s.Buckets.CreateKey(ctx, user, bucket.KeyOptions{Bucket: in.Bucket, Label: in.Label, IsReadOnly: in.IsReadOnly})
	auditFor(s.Audit, by, user).RecordCommand(err, user, audit.AccessKey, key.Label, key.RecordID())
	out := toAPIAccessKey(key)
	out.Secret = key.Secret
	return out, err
}

func (s Buckets) revokeKey(ctx context.Context, _ api.Caller, in api.RevokeAccessKeyRequest) error {
	key, err := s.Buckets.LookupKey(ctx, in.ID)
	if err != nil {
		return err
	}
	user, err := actingUser(s.Circle, in.As, key.Account)
	if err != nil {
		return err
	}
	return s.Buckets.RevokeKey(ctx, user, key.ID)
}
