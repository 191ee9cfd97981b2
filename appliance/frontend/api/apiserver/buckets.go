package apiserver

import (
	"cmp"
	"net/http"

	"redhen/appliance/feature/bucket"
	"redhen/appliance/frontend/api"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

func (s *server) registerBucketRoutes(register func(string, func(*http.Request) (any, error))) {
	handle := func(pattern string, handler func(*http.Request) (any, error)) {
		register(pattern, func(r *http.Request) (any, error) {
			out, err := handler(r)
			if message := bucket.Explain(err); message != nil {
				err = &api.Error{Code: message.Code(), Message: message.Error()}
			}
			return out, err
		})
	}
	handle("GET /v1/buckets", s.handleListBuckets)
	handle("POST /v1/buckets", s.handleCreateBucket)
	handle("DELETE /v1/buckets/{bucket}", s.asBucketManager(func(r *http.Request, user ident.AccountID, name string) (any, error) {
		return nil, s.Buckets.SoftDelete(r.Context(), user, name)
	}))
	handle("POST /v1/buckets/{bucket}/restore", s.asBucketManager(func(r *http.Request, user ident.AccountID, name string) (any, error) {
		return nil, s.Buckets.Undelete(r.Context(), user, name)
	}))
	handle("DELETE /v1/buckets/{bucket}/history", s.asBucketManager(func(r *http.Request, user ident.AccountID, name string) (any, error) {
		return nil, s.Buckets.PurgeHistory(r.Context(), user, name)
	}))
	handle("POST /v1/buckets/{bucket}/members", s.asBucketManager(s.handleSetBucketRole))
	handle("PUT /v1/buckets/{bucket}/protection", s.asBucketManager(s.handleSetBucketProtection))
	handle("POST /v1/buckets/{bucket}/rollback", s.asBucketManager(s.handleRollbackBucket))
	handle("GET /v1/access-keys", s.handleListAccessKeys)
	handle("POST /v1/access-keys", s.handleCreateAccessKey)
	handle("DELETE /v1/access-keys/{id}", s.handleRevokeAccessKey)
}

// bucketUser returns the user for whom a request acts. That is the user in the "as" query
// parameter, or else fallback, or else the only user of the circle.
func (s *server) bucketUser(r *http.Request, fallback ident.AccountID) (ident.AccountID, error) {
	if login := r.URL.Query().Get("as"); login != "" {
		acc, err := s.Circle.Account(login)
		return acc.ID, err
	}
	if fallback != "" {
		return fallback, nil
	}
	all, err := s.Circle.Accounts()
	if err != nil || len(all) != 1 {
		return "", cmp.Or[error](err, &api.Error{Code: api.CodeBadRequest, Message: "The circle has several accounts. Nothing was changed. Specify one with --as LOGIN."})
	}
	return all[0].ID, nil
}

// asBucketManager wraps a handler that changes the bucket in the request's path.
func (s *server) asBucketManager(handler func(r *http.Request, user ident.AccountID, name string) (any, error)) func(*http.Request) (any, error) {
	return func(r *http.Request) (any, error) {
		found, err := s.Buckets.ByName(r.Context(), r.PathValue("bucket"))
		if err != nil {
			return nil, err
		}
		switch user, err := s.bucketUser(r, found.OwnerID); {
		case err != nil:
			return nil, err
		case found.IsService:
			return nil, &api.Error{Code: api.CodeBadRequest, Message: "This bucket belongs to a service. Nothing was changed. Manage it with redhen service."}
		case found.PermissionOf(user) < circlestate.PermissionManage:
			return nil, bucket.ErrAccessDenied
		default:
			return handler(r, user, found.Name)
		}
	}
}

func (s *server) handleListBuckets(r *http.Request) (any, error) {
	logins, err := s.loginNamesByID()
	if err != nil {
		return nil, err
	}
	var user ident.AccountID
	if r.URL.Query().Get("as") != "" {
		if user, err = s.bucketUser(r, ""); err != nil {
			return nil, err
		}
	}
	all, err := s.Buckets.All()
	list := []api.Bucket{}
	for _, b := range all {
		if user == "" || b.PermissionOf(user) != circlestate.PermissionNone {
			list = append(list, toAPIBucket(b, logins))
		}
	}
	return list, err
}

func toAPIBucket(b bucket.Bucket, logins map[ident.AccountID]string) api.Bucket {
	out := api.Bucket{
		Name: b.Name, OwnerLogin: logins[b.OwnerID], Members: map[string]string{}, CreatedAt: b.CreatedAt,
		IsProtected: b.IsProtected, IsService: b.IsService, IsDeleted: !b.DeletedAt.IsZero(),
	}
	for _, m := range b.Members {
		out.Members[logins[m.Account]] = bucket.RoleName(m.Permission)
	}
	return out
}

func (s *server) handleCreateBucket(r *http.Request) (any, error) {
	var in api.CreateBucketRequest
	user, err := s.bucketUser(r, "")
	if err := cmp.Or(decodeRequest(r, &in), err); err != nil {
		return nil, err
	}
	created, err := s.Buckets.Create(r.Context(), user, in.Name, !in.IsUnprotected)
	if err != nil {
		return nil, err
	}
	logins, err := s.loginNamesByID()
	return toAPIBucket(created, logins), err
}

func (s *server) handleSetBucketRole(r *http.Request, user ident.AccountID, name string) (any, error) {
	var in api.BucketMemberRequest
	if err := decodeRequest(r, &in); err != nil {
		return nil, err
	}
	member, err := s.Circle.Account(in.Login)
	if err != nil {
		return nil, err
	}
	return nil, s.Buckets.SetRole(r.Context(), user, name, member.ID, in.Role)
}

func (s *server) handleSetBucketProtection(r *http.Request, user ident.AccountID, name string) (any, error) {
	var in api.ToggleRequest
	if err := decodeRequest(r, &in); err != nil {
		return nil, err
	}
	return nil, s.Buckets.SetProtected(r.Context(), user, name, in.On)
}

func (s *server) handleRollbackBucket(r *http.Request, user ident.AccountID, name string) (any, error) {
	var in api.RollbackRequest
	if err := decodeRequest(r, &in); err != nil {
		return nil, err
	}
	result, err := s.Buckets.Rollback(r.Context(), user, name, in.To)
	return api.RollbackResult(result), err
}

func toAPIAccessKey(k bucket.Key) api.AccessKey {
	return api.AccessKey{ID: k.ID, Bucket: k.BucketName, Label: k.Label, IsReadOnly: k.IsReadOnly, IsExposed: k.IsExposed, CreatedAt: k.CreatedAt}
}

func (s *server) handleListAccessKeys(r *http.Request) (any, error) {
	user, err := s.bucketUser(r, "")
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

func (s *server) handleCreateAccessKey(r *http.Request) (any, error) {
	var in api.AccessKeyRequest
	var found bucket.Bucket
	err := decodeRequest(r, &in)
	if err == nil && in.Bucket != "" {
		found, err = s.Buckets.ByName(r.Context(), in.Bucket)
	}
	if err != nil {
		return nil, err
	}
	user, err := s.bucketUser(r, found.OwnerID)
	if err != nil {
		return nil, err
	}
	key, err := s.Buckets.CreateKey(r.Context(), user, bucket.KeyOptions(in))
	out := toAPIAccessKey(key)
	out.Secret = key.Secret
	return out, err
}

func (s *server) handleRevokeAccessKey(r *http.Request) (any, error) {
	key, err := s.Buckets.LookupKey(r.Context(), r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	user, err := s.bucketUser(r, key.Account)
	if err != nil {
		return nil, err
	}
	return nil, s.Buckets.RevokeKey(r.Context(), user, key.ID)
}
