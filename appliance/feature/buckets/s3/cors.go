package s3

import (
	"cmp"
	"encoding/xml"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/buckets/s3/s3error"
	"redhen/raftnode/fsm/circlestate"
)

const requestMethodHeader = "Access-Control-Request-Method"

// corsRule is the XML form of a [circlestate.CORSRule].
type corsRule struct {
	ID             string   `xml:",omitempty"`
	AllowedOrigins []string `xml:"AllowedOrigin"`
	AllowedMethods []string `xml:"AllowedMethod"`
	AllowedHeaders []string `xml:"AllowedHeader"`
	ExposeHeaders  []string `xml:"ExposeHeader"`
	MaxAgeSeconds  *uint32
}

func (r corsRule) check() error {
	switch {
	case len(r.AllowedOrigins) == 0 || len(r.AllowedMethods) == 0:
		return s3error.MalformedXML.Withf("A CORS rule needs an AllowedOrigin and an AllowedMethod.")
	case slices.ContainsFunc(r.AllowedMethods, func(m string) bool { return !slices.Contains(bucket.CORSMethods, m) }):
		return s3error.InvalidRequest.Withf("A CORS rule can allow only %s.", strings.Join(bucket.CORSMethods, ", "))
	case slices.ContainsFunc(slices.Concat(r.AllowedOrigins, r.AllowedHeaders), func(s string) bool { return strings.Count(s, "*") > 1 }):
		return s3error.InvalidRequest.Withf("An AllowedOrigin or AllowedHeader can have only one wildcard.")
	}
	return nil
}

func (q *request) getBucketCORS() error {
	var result struct{ CORSRule []corsRule }
	for _, rule := range q.store.bucket.CORS {
		result.CORSRule = append(result.CORSRule, corsRule(rule))
	}
	if len(result.CORSRule) == 0 {
		return s3error.NoSuchCORSConfiguration.Withf("The bucket has no CORS rules.")
	}
	return q.sendXML("CORSConfiguration", result)
}

func (q *request) putBucketCORS() error {
	var document struct {
		XMLName  xml.Name `xml:"CORSConfiguration"`
		CORSRule []corsRule
	}
	requested, err := parseChecksumRequest(q.header)
	if err == nil {
		err = q.readXML(requested, &document)
	}
	var rules []circlestate.CORSRule
	for _, rule := range document.CORSRule {
		rules, err = append(rules, circlestate.CORSRule(rule)), cmp.Or(err, rule.check())
	}
	if err != nil || len(rules) == 0 {
		return cmp.Or(err, errMalformedXML)
	}
	return q.cfg.Buckets.SetCORS(q.ctx, q.accessKey.Account, q.store.bucket.Name, rules)
}

func (q *request) deleteBucketCORS() error {
	err := q.cfg.Buckets.SetCORS(q.ctx, q.accessKey.Account, q.store.bucket.Name, nil)
	if err == nil {
		q.w.WriteHeader(http.StatusNoContent)
	}
	return err
}

// matchesAny reports whether s matches one of the patterns, which have at most one asterisk each.
func matchesAny(patterns []string, s string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		before, after, isWildcard := strings.Cut(strings.ToLower(pattern), "*")
		rest, ok := strings.CutPrefix(strings.ToLower(s), before)
		return ok && (rest == "" && !isWildcard || isWildcard && strings.HasSuffix(rest, after))
	})
}

// applyCORS sets the response headers of the first rule that allows the request, and reports whether
// there is one. It runs before authentication, so that scripts can read errors too.
func (q *request) applyCORS(rules []circlestate.CORSRule) bool {
	h, origin, method := q.w.Header(), q.r.Header.Get("Origin"), cmp.Or(q.r.Header.Get(requestMethodHeader), q.r.Method)
	headers := strings.Fields(strings.ReplaceAll(strings.Join(q.r.Header.Values("Access-Control-Request-Headers"), ","), ",", " "))
	h.Add("Vary", "Origin")
	i := slices.IndexFunc(rules, func(r circlestate.CORSRule) bool {
		return origin != "" && matchesAny(r.AllowedOrigins, origin) && slices.Contains(r.AllowedMethods, method) &&
			!slices.ContainsFunc(headers, func(name string) bool { return !matchesAny(r.AllowedHeaders, name) })
	})
	if i < 0 {
		return false
	}
	rule := rules[i]
	if slices.Contains(rule.AllowedOrigins, "*") {
		origin = "*"
	} else {
		h.Set("Access-Control-Allow-Credentials", "true") // no S3 request depends on a cookie
	}
	for name, values := range map[string][]string{"Allow-Origin": {origin}, "Allow-Methods": rule.AllowedMethods, "Allow-Headers": headers, "Expose-Headers": rule.ExposeHeaders} {
		if len(values) > 0 {
			h.Set("Access-Control-"+name, strings.Join(values, ", "))
		}
	}
	if rule.MaxAgeSeconds != nil {
		h.Set("Access-Control-Max-Age", strconv.FormatUint(uint64(*rule.MaxAgeSeconds), 10))
	}
	return true
}

func isPreflight(r *http.Request) bool {
	return r.Method == http.MethodOptions && r.Header.Get("Origin") != "" && r.Header.Get(requestMethodHeader) != ""
}
