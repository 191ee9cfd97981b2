package bucket

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"time"

	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// An access key ID consists of keyIDPrefix, the account's ID and the ID of the key's record, all in
// upper case. A box can therefore find a key without an index.
const (
	keyIDPrefix  = "RH"
	accountIDLen = 16
	recordIDLen  = 8
	secretLen    = 40 // hex digits, which is 160 bits
)

// Key is an S3 access key. It never allows more than its account may do at the time of a request.
type Key struct {
	ID, Secret, Label string
	Account           ident.AccountID
	// Bucket is the only bucket that the key is valid for. If it is zero, the key is valid for all
	// buckets of the account, and may create and delete buckets unless it is read-only.
	Bucket     ident.ShardID
	BucketName string
	IsReadOnly bool
	// IsExposed reports that a box which was stolen or has split from the circle knows the secret.
	// The caller must then accept the key only from the local network.
	IsExposed bool
	CreatedAt time.Time
}

// RecordID returns the ID under which the key is stored among its account's app passwords.
func (k Key) RecordID() string {
	_, recordID, _ := parseKeyID(k.ID)
	return recordID
}

// KeyOptions describes a new access key.
type KeyOptions struct {
	Bucket     string // the name of a bucket, or "" for all buckets of the user
	Label      string // defaults to "S3" and the name of the bucket
	IsReadOnly bool
}

func formatKeyID(user ident.AccountID, recordID string) string {
	return keyIDPrefix + strings.ToUpper(string(user)+recordID)
}

func parseKeyID(id string) (user ident.AccountID, recordID string, ok bool) {
	rest, ok := strings.CutPrefix(id, keyIDPrefix)
	if !ok || len(rest) != accountIDLen+recordIDLen || strings.Trim(rest, "0123456789ABCDEF") != "" {
		return "", "", false
	}
	rest = strings.ToLower(rest)
	return ident.AccountID(rest[:accountIDLen]), rest[accountIDLen:], true
}

func randomHex(digits int) string {
	b := make([]byte, digits/2)
	rand.Read(b)
	return hex.EncodeToString(b)
}

// CreateKey creates an access key for a user.
func (b Buckets) CreateKey(ctx context.Context, user ident.AccountID, o KeyOptions) (Key, error) {
	label, err := sharedspace.CleanTitle(cmp.Or(o.Label, "S3 "+o.Bucket))
	if err != nil {
		return Key{}, ErrInvalidLabel
	}
	key := &circlestate.AccessKey{Secret: randomHex(secretLen), IsReadOnly: o.IsReadOnly}
	if o.Bucket != "" {
		found, err := b.Lookup(ctx, user, o.Bucket, requiredPermission(!o.IsReadOnly))
		if err != nil {
			return Key{}, err
		}
		key.Bucket = found.ID
	}
	record := circlestate.AppPassword{ID: randomHex(recordIDLen), Name: label, AccessKey: key}
	switch err := b.CommitCommand(ctx, circlestate.Command{AddAppPassword: &circlestate.AddAppPassword{Account: user, AppPassword: record}}); {
	case errors.Is(err, space.ErrLimitExceeded):
		return Key{}, ErrTooManyKeys
	case errors.Is(err, raftnode.ErrOutdatedBox):
		return Key{}, space.ErrBoxOutdated
	case err != nil:
		return Key{ID: formatKeyID(user, record.ID)}, err // after a timeout, the key may still be committed
	}
	return b.LookupKey(ctx, formatKeyID(user, record.ID))
}

// Keys returns the access keys of a user, oldest first. It returns [space.ErrNotFound] if the
// account never existed.
func (b Buckets) Keys(user ident.AccountID) (list []Key, err error) {
	err = b.node.ViewCircleState(func(v circlestate.View) error {
		acc, ok := v.Account(user)
		if !ok {
			return space.ErrNotFound
		}
		for _, p := range acc.AppPasswords {
			if k := p.AccessKey; k != nil {
				sp, _ := v.Space(k.Bucket)
				list = append(list, Key{
					ID: formatKeyID(user, p.ID), Secret: k.Secret, Label: p.Name, Account: user, Bucket: k.Bucket, BucketName: sp.Name,
					IsReadOnly: k.IsReadOnly, IsExposed: v.IsAccessKeyExposed(user, p), CreatedAt: time.UnixMilli(p.CreatedAt),
				})
			}
		}
		return nil
	})
	return list, err
}

// LookupKey returns the access key with the given ID, or [ErrNoSuchKey]. It contacts other houses
// only if the ID names an existing account that lacks the key.
func (b Buckets) LookupKey(ctx context.Context, id string) (Key, error) {
	user, _, ok := parseKeyID(id)
	if !ok {
		return Key{}, ErrNoSuchKey
	}
	hasID := func(k Key) bool { return k.ID == id }
	keys, err := b.Keys(user)
	if err == nil && !slices.ContainsFunc(keys, hasID) && b.catchUp(ctx) {
		keys, err = b.Keys(user)
	}
	if err != nil && !errors.Is(err, space.ErrNotFound) && !errors.Is(err, raftnode.ErrNoCircle) {
		return Key{}, err
	}
	if i := slices.IndexFunc(keys, hasID); i >= 0 {
		return keys[i], nil
	}
	return Key{}, ErrNoSuchKey
}

// RevokeKey deletes one of the user's access keys.
func (b Buckets) RevokeKey(ctx context.Context, user ident.AccountID, id string) error {
	if k, err := b.LookupKey(ctx, id); err != nil || k.Account != user {
		return cmp.Or(err, ErrNoSuchKey)
	}
	_, recordID, _ := parseKeyID(id)
	return b.CommitCommand(ctx, circlestate.Command{RemoveAppPassword: &circlestate.RemoveAppPassword{Account: user, AppPasswordID: recordID}})
}
