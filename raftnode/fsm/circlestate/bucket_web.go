package circlestate

import (
	"encoding/binary"
	"errors"
	"reflect"
	"slices"
	"strings"

	"redhen/provision/ident"
)

// BucketWebMinFormatLevel is the format level from which a bucket can have CORS rules, public
// prefixes and a name of more than 32 characters.
const BucketWebMinFormatLevel = 4

// Limits of a bucket's settings.
const (
	MaxBucketNameLen  = 63
	MaxPublicPrefixes = 16
	MaxCORSRules      = 100
	MaxCORSBytes      = 8 << 10 // of all rules together, as they are stored
)

// CORSRule lets the scripts of other websites use a bucket. The fields are those of S3's CORSRule.
type CORSRule struct {
	ID             string   `cbor:"1,keyasint,omitempty"`
	AllowedOrigins []string `cbor:"2,keyasint,omitempty"`
	AllowedMethods []string `cbor:"3,keyasint,omitempty"`
	AllowedHeaders []string `cbor:"4,keyasint,omitempty"`
	ExposeHeaders  []string `cbor:"5,keyasint,omitempty"`
	MaxAgeSeconds  *uint32  `cbor:"6,keyasint,omitempty"`
}

// BucketSetting selects the field of [Bucket] that a [SetBucket] changes. The values are stored.
type BucketSetting uint8

// The settings of a bucket. All but the first require BucketWebMinFormatLevel.
const (
	BucketProtection BucketSetting = iota
	BucketCORS
	BucketPublicPrefixes
)

func (s BucketSetting) historyKey(bucket ident.ShardID) []byte {
	return historyKey(bucket, settingBucket, []string{"", "cors", "public"}[s])
}

// CheckCORSSize returns an error if the rules exceed a limit or contain control characters.
func CheckCORSSize(rules []CORSRule) error {
	if len(rules) > MaxCORSRules || len(encode(rules)) > MaxCORSBytes {
		return errOutOfBounds
	}
	for _, r := range rules {
		if err := checkTexts(slices.Concat([]string{r.ID}, r.AllowedOrigins, r.AllowedMethods, r.AllowedHeaders, r.ExposeHeaders)); err != nil {
			return err
		}
	}
	return nil
}

// CheckPublicPrefixes returns an error if there are too many prefixes, or if one is longer than 255
// bytes or contains control characters.
func CheckPublicPrefixes(prefixes []string) error {
	if len(prefixes) > MaxPublicPrefixes {
		return errOutOfBounds
	}
	return checkTexts(prefixes)
}

func checkTexts(list []string) error {
	if slices.ContainsFunc(list, func(s string) bool { return checkText(s) != nil }) {
		return errInvalidText
	}
	return nil
}

func (b *Bucket) check() error {
	if b == nil {
		return nil
	}
	return errors.Join(CheckCORSSize(b.CORS), CheckPublicPrefixes(b.PublicPrefixes))
}

func (b *Bucket) hasWebSettings() bool { return b != nil && (len(b.CORS) > 0 || b.HasPublicAccess()) }

// HasPublicAccess reports whether anyone may list the bucket or read some of its objects.
func (b Bucket) HasPublicAccess() bool { return b.IsListable || len(b.PublicPrefixes) > 0 }

// IsPublic reports whether anyone may read the objects whose keys begin with key.
func (b Bucket) IsPublic(key string) bool {
	return slices.ContainsFunc(b.PublicPrefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// checkName validates a name that s has or had. Only a bucket that is no service has a long name.
func (s *Space) checkName(name string) error {
	if len(name) > maxLoginLen && s.Bucket != nil && s.Site == nil {
		return CheckBucketName(name)
	}
	return CheckName(name)
}

// bucketNeedsUpgrade reports whether s is a bucket that cannot exist at the format level of v.
func (v View) bucketNeedsUpgrade(s Space) bool {
	return s.Bucket != nil && (v.FormatLevel() < BucketMinFormatLevel || len(s.Name) > maxLoginLen && v.FormatLevel() < BucketWebMinFormatLevel)
}

// mergeBucketWebSettings merges the CORS rules and the public prefixes of a bucket from a diverged
// circle state. If both sides changed a setting, only what both allow remains.
func (b *branchDiff) mergeBucketWebSettings(source, target Space) {
	if source.Bucket == nil || target.Bucket == nil || b.target.FormatLevel() < BucketWebMinFormatLevel {
		return
	}
	for _, setting := range []BucketSetting{BucketCORS, BucketPublicPrefixes} {
		changes, concurrent := b.unmergedChanges(setting.historyKey(target.ID))
		if changes == nil {
			continue
		}
		merged := *source.Bucket
		if concurrent {
			merged = merged.intersect(*target.Bucket)
		}
		b.addCommand(Command{SetBucket: &SetBucket{Space: target.ID, Bucket: merged, Setting: setting, BranchHistory: changes}})
		isConflict := concurrent && !reflect.DeepEqual(target.Bucket.with(setting, *source.Bucket), *target.Bucket)
		b.notifyIf(isConflict, MergeConflict, target.OwnerID, target.Name)
	}
}

// with returns b with one setting taken from other.
func (b Bucket) with(setting BucketSetting, other Bucket) Bucket {
	switch setting {
	case BucketProtection:
		b.IsProtected = other.IsProtected
	case BucketCORS:
		b.CORS = other.CORS
	case BucketPublicPrefixes:
		b.PublicPrefixes, b.IsListable = other.PublicPrefixes, other.IsListable
	}
	return b
}

// intersect returns the CORS rules that both buckets have, and the public access that both allow.
func (b Bucket) intersect(other Bucket) (both Bucket) {
	both.IsListable = b.IsListable && other.IsListable
	for _, rule := range b.CORS {
		if slices.ContainsFunc(other.CORS, func(r CORSRule) bool { return reflect.DeepEqual(r, rule) }) {
			both.CORS = append(both.CORS, rule)
		}
	}
	for _, prefix := range slices.Sorted(slices.Values(slices.Concat(b.PublicPrefixes, other.PublicPrefixes))) {
		if b.IsPublic(prefix) && other.IsPublic(prefix) && !both.IsPublic(prefix) && len(both.PublicPrefixes) < MaxPublicPrefixes {
			both.PublicPrefixes = append(both.PublicPrefixes, prefix)
		}
	}
	return both
}

// BucketOfCredential returns the bucket that a credential of the kind CredPublicBucket stands for.
// It returns false if no part of the bucket is public any more.
func (v View) BucketOfCredential(ref CredentialRef) (Space, bool) {
	if ref.Kind != CredPublicBucket || len(ref.ID) < 8 {
		return Space{}, false
	}
	s, _ := v.Space(ident.ShardID(binary.BigEndian.Uint64(ref.ID)))
	return s, s.Bucket != nil && s.Bucket.HasPublicAccess()
}

// trackPublicOrigin records the proposing box if next makes more of the bucket s public, and forgets
// all such boxes if next makes it private. A merged change was not made at the proposing box.
func (t *txn) trackPublicOrigin(s Space, next Bucket, isMerge bool) {
	id := binary.BigEndian.AppendUint64(nil, uint64(s.ID))
	addsPrefix := slices.ContainsFunc(next.PublicPrefixes, func(prefix string) bool { return !s.Bucket.IsPublic(prefix) })
	if !isMerge && (addsPrefix || next.IsListable && !s.Bucket.IsListable) {
		t.recordOrigin(CredentialRef{CredPublicBucket, s.OwnerID, append(id, t.cmd.ProposerBox...)})
	}
	if !s.Bucket.HasPublicAccess() || next.HasPublicAccess() {
		return
	}
	for _, o := range scanTable[CredentialOrigin](t.View, tableCredentialOrigins) {
		if o.Ref.Kind == CredPublicBucket && strings.HasPrefix(string(o.Ref.ID), string(id)) {
			t.deleteOrigin(o.Ref)
		}
	}
}
