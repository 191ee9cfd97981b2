package domain

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"
)

const (
	desecAPIURL         = "https://desec.io/api/v1"
	desecRequestTimeout = 30 * time.Second
	maxResponseSize     = 256 << 10
)

// desecProvider speaks with desec.io (https://desec.readthedocs.io). Addresses are set
// here and not by libdns/desec, which lets none change faster than once an hour.
type desecProvider struct {
	zone, token, baseURL string
}

type desecDomain struct {
	Name       string `json:"name"`
	MinimumTTL int    `json:"minimum_ttl,omitempty"`
}

type desecRRSet struct {
	Subname string   `json:"subname"`
	Type    string   `json:"type"`
	TTL     int      `json:"ttl"`
	Records []string `json:"records"`
}

// Prepare looks whether the account has the zone, and takes it when it has not.
func (d *desecProvider) Prepare(ctx context.Context, s *Settings) error {
	var got desecDomain
	code, err := d.doJSON(ctx, "GET", "/domains/"+url.PathEscape(d.zone)+"/", nil, &got)
	if err == nil && code == http.StatusNotFound {
		code, err = d.doJSON(ctx, "POST", "/domains/", desecDomain{Name: d.zone}, &got)
		switch {
		case errors.Is(err, ErrTokenRejected): // it was good for looking
			err = fmt.Errorf("%w: %w", ErrCreateNotPermitted, err)
		case err == nil && code != http.StatusCreated:
			err = fmt.Errorf("%w: answer %d", ErrDomainUnavailable, code)
		}
	}
	if err != nil {
		return err
	}
	if code >= 300 {
		return fmt.Errorf("domain: desec.io answered %d", code)
	}
	s.MinTTL = got.MinimumTTL
	return nil
}

// SetAddresses compares first and writes only what is otherwise: desec.io counts writes, 300 a
// day for a name, and hardly counts looks.
func (d *desecProvider) SetAddresses(ctx context.Context, hosts []HostRecord, ttl time.Duration) error {
	current, err := d.fetchAddressSets(ctx)
	if err != nil {
		return err
	}
	var changed []desecRRSet
	for _, h := range hosts {
		for _, want := range rrSetsForHost(h, relativeName(h.Name, d.zone), ttl) {
			if !current[want.key()].equal(want) {
				changed = append(changed, want)
			}
		}
	}
	if len(changed) == 0 {
		return nil
	}
	code, err := d.doJSON(ctx, "PATCH", "/domains/"+url.PathEscape(d.zone)+"/rrsets/", changed, nil)
	if err == nil && code != http.StatusOK {
		err = fmt.Errorf("domain: desec.io answered %d", code)
	}
	return err
}

// rrSetsForHost are the two sets of addresses of a host; an empty one is to go.
func rrSetsForHost(h HostRecord, subname string, ttl time.Duration) []desecRRSet {
	v4 := desecRRSet{subname, "A", int(ttl / time.Second), []string{}}
	v6 := desecRRSet{subname, "AAAA", v4.TTL, []string{}}
	for _, a := range h.Addrs {
		if a.Is4() {
			v4.Records = append(v4.Records, a.String())
		} else {
			v6.Records = append(v6.Records, a.String())
		}
	}
	return []desecRRSet{v4, v6}
}

// key is what tells a set from the others of a zone.
func (s desecRRSet) key() [2]string { return [2]string{s.Subname, s.Type} }

// equal reports whether two sets say the same; sets without records are no sets.
func (s desecRRSet) equal(t desecRRSet) bool {
	if len(s.Records) == 0 || len(t.Records) == 0 {
		return len(s.Records) == len(t.Records)
	}
	return s.TTL == t.TTL && slices.Equal(slices.Sorted(slices.Values(s.Records)), slices.Sorted(slices.Values(t.Records)))
}

// fetchAddressSets are the addresses that the zone has now.
func (d *desecProvider) fetchAddressSets(ctx context.Context) (map[[2]string]desecRRSet, error) {
	all := map[[2]string]desecRRSet{}
	for _, kind := range []string{"A", "AAAA"} {
		var list []desecRRSet
		code, err := d.doJSON(ctx, "GET", "/domains/"+url.PathEscape(d.zone)+"/rrsets/?type="+kind, nil, &list)
		if err == nil && code != http.StatusOK {
			err = fmt.Errorf("domain: desec.io answered %d", code)
		}
		if err != nil {
			return nil, err
		}
		for _, s := range list {
			all[s.key()] = s
		}
	}
	return all, nil
}

// parseRetryAfter reads how long to wait: at least a minute, at most a day.
func parseRetryAfter(header string) time.Duration {
	n, err := strconv.Atoi(header)
	if err != nil {
		return time.Hour
	}
	return min(max(time.Duration(n)*time.Second, time.Minute), 24*time.Hour)
}

// doJSON sends a request and reads the answer into out, when it says yes; answers that say
// what we may not do are errors.
func (d *desecProvider) doJSON(ctx context.Context, method, path string, in, out any) (code int, err error) {
	code, body, err := d.doRequest(ctx, method, path, in)
	if err != nil || out == nil || code >= 300 {
		return code, err
	}
	if err := json.Unmarshal(body, out); err != nil {
		return code, fmt.Errorf("domain: answer of desec.io: %w", err)
	}
	return code, nil
}

// doRequest is ask for those who want to read refusals, too.
func (d *desecProvider) doRequest(ctx context.Context, method, path string, in any) (code int, respBody []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, desecRequestTimeout)
	defer cancel()
	var body io.Reader
	if in != nil {
		b, err := json.Marshal(in)
		if err != nil {
			return 0, nil, fmt.Errorf("domain: ask desec.io: %w", err)
		}
		body = bytes.NewReader(b)
	}
	req, err := http.NewRequestWithContext(ctx, method, d.baseURL+path, body)
	if err != nil {
		return 0, nil, fmt.Errorf("domain: ask desec.io: %w", err)
	}
	if d.token != "" {
		req.Header.Set("Authorization", "Token "+d.token)
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, nil, fmt.Errorf("domain: ask desec.io: %w", err)
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusTooManyRequests:
		return resp.StatusCode, nil, &RateLimitError{parseRetryAfter(resp.Header.Get("Retry-After"))}
	case http.StatusUnauthorized, http.StatusForbidden:
		return resp.StatusCode, nil, fmt.Errorf("%w: %d", ErrTokenRejected, resp.StatusCode)
	}
	if respBody, err = io.ReadAll(io.LimitReader(resp.Body, maxResponseSize)); err != nil {
		return resp.StatusCode, nil, fmt.Errorf("domain: answer of desec.io: %w", err)
	}
	return resp.StatusCode, respBody, nil
}
