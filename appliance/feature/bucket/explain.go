package bucket

import (
	"errors"

	"redhen/appliance/feature/sharedspace"
	"redhen/appliance/files/rewind"
	"redhen/appliance/i18n"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// Explain returns a translatable message for an error that is specific to buckets. It returns nil
// for any other error.
func Explain(err error) *i18n.Error {
	for cause, message := range map[error]*i18n.Error{
		ErrNoSuchKey:      {Key: "bucket.error.no-access-key"},
		ErrNoSuchBucket:   {Key: "bucket.error.no-bucket"},
		ErrAccessDenied:   {Key: "bucket.error.access-denied"},
		ErrInvalidName:    {Key: "bucket.error.invalid-name"},
		ErrNameTaken:      {Key: "bucket.error.name-taken"},
		ErrAlreadyOwned:   {Key: "bucket.error.bucket-exists"},
		ErrInvalidRole:    {Key: "bucket.error.invalid-role"},
		ErrNotProtected:   {Key: "bucket.error.not-protected"},
		ErrInvalidLabel:   {Key: "bucket.error.invalid-label", Args: []any{"n", sharedspace.MaxTitleLength}},
		ErrTooManyKeys:    {Key: "bucket.error.too-many-keys", Args: []any{"n", circlestate.MaxAppPasswords}},
		ErrTooManyBuckets: {Key: "bucket.error.too-many-buckets", Args: []any{"n", MaxBucketsPerUser}},

		rewind.ErrBadTime:                       {Key: "rewind.time.invalid"},
		raftnode.ErrNoHistory:                   {Key: "bucket.error.no-history"},
		sharedspace.ErrOwnerPermissionImmutable: {Key: "bucket.error.is-owner"},
	} {
		if errors.Is(err, cause) {
			return message
		}
	}
	return nil
}
