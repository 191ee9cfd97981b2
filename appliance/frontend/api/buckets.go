package api

import (
	"context"
	"net/url"
	"time"
)

// Bucket describes an S3 bucket.
type Bucket struct {
	Name       string `json:"name"`
	OwnerLogin string `json:"owner"` // empty if the owner's account was removed
	// Members maps login names to the roles read, write and manage. It omits the owner.
	Members     map[string]string `json:"members"`
	IsProtected bool              `json:"protected"`         // replaced and deleted objects are kept for 30 days
	IsService   bool              `json:"service,omitempty"` // the bucket belongs to a service
	IsDeleted   bool              `json:"deleted,omitempty"` // the bucket is deleted but can still be restored
	CreatedAt   time.Time         `json:"created"`
}

// CreateBucketRequest creates a bucket.
type CreateBucketRequest struct {
	Name          string `json:"name"`
	IsUnprotected bool   `json:"unprotected,omitempty"` // do not keep replaced and deleted objects
}

// BucketMemberRequest sets a user's role in a bucket.
type BucketMemberRequest struct {
	Login string `json:"login"`
	Role  string `json:"role"` // none, read, write, manage or owner
}

// RollbackRequest returns a protected bucket to an earlier state.
type RollbackRequest struct {
	To time.Time `json:"to"`
}

// RollbackResult describes a completed rollback.
type RollbackResult struct {
	ChangedCount int       `json:"changed"`   // objects that were restored, replaced or removed
	UndoTime     time.Time `json:"undo_time"` // a rollback to this time undoes the rollback
}

// AccessKeyRequest creates an S3 access key.
type AccessKeyRequest struct {
	Bucket     string `json:"bucket,omitempty"` // empty for all buckets of the user
	Label      string `json:"label,omitempty"`
	IsReadOnly bool   `json:"read_only,omitempty"`
}

// AccessKey describes an S3 access key.
type AccessKey struct {
	ID         string    `json:"access_key_id"`
	Secret     string    `json:"secret_access_key,omitempty"` // only in the response that creates the key
	Bucket     string    `json:"bucket,omitempty"`            // empty for all buckets of the user
	Label      string    `json:"label"`
	IsReadOnly bool      `json:"read_only"`
	IsExposed  bool      `json:"exposed,omitempty"` // after a theft or a split, the key works only on a home network
	CreatedAt  time.Time `json:"created"`
}

// BucketClient manages buckets and access keys on behalf of one user.
type BucketClient struct {
	client *Client
	query  string
}

// BucketsAs returns a client that acts as the user with the given login name. If login is empty, it
// acts as the owner of the bucket concerned, or else as the only user of the circle.
func (c *Client) BucketsAs(login string) BucketClient {
	return BucketClient{c, "?as=" + url.QueryEscape(login)}
}

func (b BucketClient) path(name, suffix string) string {
	return "/v1/buckets/" + url.PathEscape(name) + suffix + b.query
}

// List lists the user's buckets, or all buckets if no user was specified.
func (b BucketClient) List(ctx context.Context) ([]Bucket, error) {
	return fetchJSON[[]Bucket](ctx, b.client, "GET", "/v1/buckets"+b.query, nil)
}

// Create creates a bucket.
func (b BucketClient) Create(ctx context.Context, r CreateBucketRequest) (Bucket, error) {
	return fetchJSON[Bucket](ctx, b.client, "POST", "/v1/buckets"+b.query, r)
}

// Delete deletes a bucket. It can be restored for 30 days.
func (b BucketClient) Delete(ctx context.Context, name string) error {
	return b.client.call(ctx, "DELETE", b.path(name, ""), nil, nil)
}

// Restore restores a deleted bucket.
func (b BucketClient) Restore(ctx context.Context, name string) error {
	return b.client.call(ctx, "POST", b.path(name, "/restore"), nil, nil)
}

// SetRole sets a user's role in a bucket.
func (b BucketClient) SetRole(ctx context.Context, name string, r BucketMemberRequest) error {
	return b.client.call(ctx, "POST", b.path(name, "/members"), r, nil)
}

// SetProtected turns the protection of a bucket on or off.
func (b BucketClient) SetProtected(ctx context.Context, name string, on bool) error {
	return b.client.call(ctx, "PUT", b.path(name, "/protection"), ToggleRequest{On: on}, nil)
}

// Rollback returns a protected bucket to an earlier state.
func (b BucketClient) Rollback(ctx context.Context, name string, r RollbackRequest) (RollbackResult, error) {
	return fetchJSON[RollbackResult](ctx, b.client, "POST", b.path(name, "/rollback"), r)
}

// PurgeHistory permanently deletes the replaced and deleted objects of a bucket.
func (b BucketClient) PurgeHistory(ctx context.Context, name string) error {
	return b.client.call(ctx, "DELETE", b.path(name, "/history"), nil, nil)
}

// Keys lists the user's access keys without their secrets.
func (b BucketClient) Keys(ctx context.Context) ([]AccessKey, error) {
	return fetchJSON[[]AccessKey](ctx, b.client, "GET", "/v1/access-keys"+b.query, nil)
}

// CreateKey creates an access key.
func (b BucketClient) CreateKey(ctx context.Context, r AccessKeyRequest) (AccessKey, error) {
	return fetchJSON[AccessKey](ctx, b.client, "POST", "/v1/access-keys"+b.query, r)
}

// RevokeKey revokes an access key.
func (b BucketClient) RevokeKey(ctx context.Context, id string) error {
	return b.client.call(ctx, "DELETE", "/v1/access-keys/"+url.PathEscape(id)+b.query, nil, nil)
}
