package bucket

import (
	"context"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"redhen/appliance/i18n"
	"redhen/appliance/i18n/userinput"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Errors about public prefixes and CORS rules.
var (
	ErrInvalidPrefix = i18n.InField("prefixes", i18n.Refusal("invalid-prefix", "bucket.error.invalid-prefix", "n", circlestate.MaxPublicPrefixes))
	ErrWholeService  = i18n.InField("prefixes", i18n.Refusal("prefix-needed", "bucket.error.prefix-needed"))
	ErrListedService = i18n.InField("prefixes", i18n.Refusal("not-listable", "bucket.error.not-listable"))
	ErrTooMuchCORS   = i18n.InField("origins", i18n.Refusal("too-many-origins", "bucket.error.too-many-origins"))
)

// PublicPathPrefix may precede BUCKET/KEY in the path of a public object. Without it, a page of the
// box may have the same path.
const PublicPathPrefix = "s3/"

// CORSMethods lists the methods that a CORS rule can allow.
var CORSMethods = []string{"GET", "HEAD", "PUT", "POST", "DELETE"}

// Local returns the named bucket as this box knows it, or the zero value if it is missing or deleted.
func (b Buckets) Local(name string) (found Bucket) {
	circlestate.Inspect(b.node, func(v circlestate.View) {
		if sp, _ := v.SpaceByName(name); sp.Bucket != nil && sp.DeletedAt == 0 {
			found = fromRecord(sp)
		}
	})
	return found
}

// IsHidden reports whether the keeper of a box has turned off a bucket's public objects or service.
func (b Buckets) IsHidden(id ident.ShardID, box ident.BoxID) (hidden bool) {
	err := b.node.ViewCircleState(func(v circlestate.View) error {
		hidden = slices.Contains(v.BoxSettings(box).HiddenSites, id)
		return nil
	})
	return hidden || err != nil
}

// SetPublic lets anyone read the objects whose keys begin with one of the typed prefixes, and makes
// all others private. The prefixes "", "/" and "*" stand for the whole bucket. A service's bucket
// cannot be listable or public as a whole, because it holds the program's database.
func (b Buckets) SetPublic(ctx context.Context, user ident.AccountID, name string, typed []string, isListable bool) error {
	var prefixes []string
	for _, text := range typed {
		prefixes = append(prefixes, strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(text), "/"), "*"))
	}
	prefixes = slices.Compact(slices.Sorted(slices.Values(prefixes)))
	found, err := b.Lookup(ctx, user, name, circlestate.PermissionManage)
	switch {
	case err != nil:
		return err
	case circlestate.CheckPublicPrefixes(prefixes) != nil:
		return ErrInvalidPrefix
	case found.IsService && slices.Contains(prefixes, ""):
		return ErrWholeService
	case found.IsService && isListable:
		return ErrListedService
	}
	change := circlestate.SetBucket{Space: found.ID, Setting: circlestate.BucketPublicPrefixes, Bucket: circlestate.Bucket{PublicPrefixes: prefixes, IsListable: isListable}}
	return b.CommitCommand(ctx, circlestate.Command{SetBucket: &change})
}

// SetCORS replaces the CORS rules of a bucket that user manages.
func (b Buckets) SetCORS(ctx context.Context, user ident.AccountID, name string, rules []circlestate.CORSRule) error {
	found, err := b.Lookup(ctx, user, name, circlestate.PermissionManage)
	if err != nil {
		return err
	}
	if circlestate.CheckCORSSize(rules) != nil {
		return ErrTooMuchCORS
	}
	change := circlestate.SetBucket{Space: found.ID, Setting: circlestate.BucketCORS, Bucket: circlestate.Bucket{CORS: rules}}
	return b.CommitCommand(ctx, circlestate.Command{SetBucket: &change})
}

// CORSOrigins returns the origins that the bucket's CORS rules name.
func (b Bucket) CORSOrigins() (origins []string) {
	for _, rule := range b.CORS {
		origins = append(origins, rule.AllowedOrigins...)
	}
	return slices.Compact(slices.Sorted(slices.Values(origins)))
}

// CORSRulesFor returns rules that allow all requests from the typed websites, which spaces or commas
// separate. A website is "*", a host name with at most one asterisk, or an address.
func CORSRulesFor(typed string) ([]circlestate.CORSRule, error) {
	var origins []string
	for text := range strings.FieldsSeq(strings.ReplaceAll(strings.ToLower(userinput.Normalize(typed)), ",", " ")) {
		origin, ok := parseOrigin(text)
		if !ok {
			return nil, i18n.InField("origins", i18n.Refusal("invalid-origin", "bucket.error.invalid-origin", "text", text))
		}
		origins = append(origins, origin)
	}
	if len(origins) == 0 {
		return nil, nil
	}
	return []circlestate.CORSRule{{
		AllowedOrigins: origins, AllowedMethods: CORSMethods, AllowedHeaders: []string{"*"}, ExposeHeaders: []string{"ETag", "*"}, MaxAgeSeconds: new(uint32(600)),
	}}, nil
}

// parseOrigin returns a website in the form in which browsers send it in the Origin header.
func parseOrigin(text string) (origin string, ok bool) {
	if text == "*" {
		return text, true
	}
	if !strings.Contains(text, "://") {
		text = "https://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.User != nil || strings.Count(u.Host, "*") > 1 {
		return "", false
	}
	origin = u.Scheme + "://" + strings.TrimSuffix(u.Host, map[string]string{"http": ":80", "https": ":443"}[u.Scheme])
	return origin, !strings.ContainsFunc(origin, func(r rune) bool { return r > unicode.MaxASCII })
}
