package apiserver_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/circle/rejoin"
	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/handovers/handover"
	"redhen/appliance/feature/maintenance/drill"
	"redhen/appliance/feature/merges/circlemerge"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/apiserver"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/i18n"
	"redhen/appliance/i18n/usererror"
	"redhen/appliance/system/disklock"
	"redhen/appliance/system/power"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/pair"
	"redhen/provision/pair/ticket"
	"redhen/provision/roster"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// circleErrors lists the released status and code of the errors of a circle. Never change a row.
func circleErrors() map[error]string {
	all := map[error]string{
		account.ErrWrongCredentials: "409 wrong-password", account.ErrUnknownAccount: "409 no-account", account.ErrNoKeeperKey: "409 not-keeper",
		account.ErrInvalidLoginName: "409 bad-login", account.ErrReservedLoginName: "409 bad-login", account.ErrWeakPassword: "409 weak-password",
		account.ErrHasherBusy: "429 busy", &account.ThrottledError{Wait: time.Minute}: "429 slow",

		circle.ErrInvalidKeeperShare: "409 bad-reserve", circle.ErrNoCircle: "409 no-circle", circle.ErrExcluded: "409 out",
		circle.ErrAlreadyInCircle: "409 in-circle", circle.ErrAccountNotFound: "409 no-account", circle.ErrBoxNotFound: "409 no-box",
		circle.ErrHouseNotFound: "409 no-house", circle.ErrNotUnclaimedGift: "409 no-gift", circle.ErrNoQuorum: "409 needs-house",
		circle.ErrOwnHouse: "409 own-house", circle.ErrNotLoneSurvivor: "409 not-alone", circle.ErrOnlyBox: "409 only-box",
		circle.ErrReleaseUnconfirmed: "409 on-trial", circle.ErrNotKeeper: "409 not-keeper", circle.ErrWrongHouseNameConfirmation: "409 confirm",
		circle.ErrUnreplicatedChanges: "409 holds-alone", circle.ErrNoBoxForReplica: "409 nobody-takes",

		drill.ErrOnlyOneHouse: "409 one-house", drill.ErrOwnHouse: "409 own-house", drill.ErrHouseNotFound: "409 no-house",
		drill.ErrAlreadyRunning: "409 drill-runs", drill.ErrCircleDegraded: "409 not-whole", &drill.RefusedError{BoxName: "oak"}: "409 drill-refused",

		rejoin.ErrNotForked: "409 not-parted", rejoin.ErrHouseOnNeitherSide: "409 no-side", rejoin.ErrNotKeeperBeforeFork: "409 not-keeper",
		rejoin.ErrTakeOverFirst: "409 take-over-first", rejoin.ErrNoSuchRequest: "409 not-waiting",

		raftnode.ErrNoCircle: "409 no-circle", raftnode.ErrBoxStillOnline: "409 not-lost", raftnode.ErrQuorumRemains: "409 enough-left",
		raftnode.ErrPartitioned: "409 apart", raftnode.ErrCommitTimeout: "409 late", context.DeadlineExceeded: "409 late",
		circlestate.ErrMalformedCommand: "409 malformed",

		netaddr.ErrBadHost: "409 bad-host", netaddr.ErrBadPort: "409 bad-port", netaddr.ErrUnusableAddr: "409 unusable-address",
		ticket.ErrNotTicket: "409 no-ticket", ticket.ErrIncomplete: "409 incomplete-ticket", ticket.ErrUnsupportedVersion: "409 newer-ticket",
		ticket.ErrNoAddress: "409 no-address", pair.ErrNoCircle: "409 no-circle", pair.ErrNoPendingJoin: "409 not-waiting",
		pair.ErrNoOpenTicket: "409 no-open-ticket", roster.ErrNameTaken: "409 name-taken", roster.ErrNameTooLong: "409 bad-name",
		roster.ErrInvalidName: "409 bad-name", roster.ErrInvalidReplacement: "409 bad-replacement", roster.ErrLastBox: "409 last-box",
	}
	for _, code := range strings.Fields("invalid stranger not-yours refused changed missing exists name-taken full keeps-a-box still-votes expired too-old moving newer") {
		all[&circle.RefusedError{Code: circlestate.ResultCode(code)}] = "409 " + code
	}
	for reason, code := range map[string]string{
		circle.ReasonHouseExists: "house-there", circle.ReasonNoSuchHouse: "no-house", circle.ReasonLoginExists: "login-there",
		circle.ReasonNoKeeperKey: "login-bare", circle.ReasonNoSuchLogin: "no-login",
	} {
		all[&circle.JoinError{Reason: reason, HouseOrLoginName: "ada", CircleInfo: pair.CircleInfo{Houses: []pair.House{{Name: "Mill Lane"}}}}] = "409 " + code
	}
	return all
}

// otherErrors is like circleErrors for the remaining errors.
func otherErrors() map[error]string {
	all := map[error]string{
		bucket.ErrNoSuchKey: "400 no-access-key", bucket.ErrNoSuchBucket: "400 no-bucket", bucket.ErrAccessDenied: "400 access-denied",
		bucket.ErrProtected: "400 access-denied", bucket.ErrInvalidName: "400 invalid-name", bucket.ErrNameTaken: "400 name-taken",
		bucket.ErrAlreadyOwned: "400 bucket-exists", bucket.ErrInvalidRole: "400 invalid-role", bucket.ErrNotProtected: "400 not-protected",
		bucket.ErrInvalidLabel: "400 invalid-label", bucket.ErrTooManyKeys: "400 too-many-keys", bucket.ErrTooManyBuckets: "400 too-many-buckets",
		raftnode.ErrNoHistory: "400 no-history", sharedspace.ErrOwnerPermissionImmutable: "400 is-owner",

		disklock.ErrWrongSecret: "409 wrong-secret", disklock.WithPasswordHint(disklock.ErrWrongSecret, []string{"Ada"}): "409 wrong-secret",
		disklock.ErrFormatLevel: "409 needs-update", disklock.ErrNoCode: "409 no-recovery-code", disklock.ErrNoRequest: "409 no-unlock-request",
		disklock.ErrNoKey: "409 no-disk-key", disklock.ErrInvalidMode: "409 invalid-mode",

		power.ErrUnsupported: "400 power-refused", power.ErrReleaseOnTrial: "400 power-refused",
		circle.ErrPartialRename: "409 half-named", handover.ErrNeedsRekey: "400 word",
		&circlemerge.RefusedError{ReasonCode: circlemerge.ReasonRemoteOutdated}: "400 old-there", &circlemerge.RefusedError{ReasonCode: "newer"}: "400 newer",

		i18n.NewError("error.too-large"): "400 bad-request", context.Canceled: "503 broken-off", space.ErrNotFound: "404 files",
		space.ErrFull: "507 files", raftnode.ErrNoEligibleBox: "500 inside", errors.New("open raft log"): "500 inside",
	}
	for refusal, code := range map[pair.RefusalCode]string{
		pair.CodeMalformed: "garbage", pair.CodeTicketUnknown: "unknown-ticket", pair.CodeTicketExpired: "expired", pair.CodeTicketUsed: "used",
		pair.CodeTicketRevoked: "revoked", pair.CodeTicketLocked: "burnt", pair.CodeWrongCircle: "wrong-circle", pair.CodeAlreadyInCircle: "in-circle",
		pair.CodeRejectedByUser: "rejected", pair.CodeWrongSecretProof: "wrong-proof", pair.CodeNameTaken: "name-taken", pair.CodeInvalidName: "bad-name",
		pair.CodeCircleFull: "full", pair.CodeBoxStolen: "barred", pair.CodeInviterBusy: "busy", pair.CodeKeeperKeyMismatch: "bad-keeper",
		pair.CodeSoftwareTooOld: "too-old",
	} {
		all[&pair.RefusalError{Code: refusal}] = "409 " + code
	}
	return all
}

// refuse returns the error with which a registry's socket handler answers a request.
func refuse(r *ops.Registry, route, body string) (out api.Error) {
	method, path, _ := strings.Cut(route, " ")
	w := httptest.NewRecorder()
	apiserver.Server{Operations: r, Logger: slog.New(slog.DiscardHandler)}.SocketHandler().ServeHTTP(w, httptest.NewRequest(method, path, strings.NewReader(body)))
	json.Unmarshal(w.Body.Bytes(), &out)
	out.Status = w.Code
	return out
}

// responseTo returns the response to a request that fails with err.
func responseTo(err error) api.Error {
	return refuse(ops.NewRegistry(ops.Config{Restriction: func(context.Context) (api.Modes, error) { return 0, err }}), "GET /v1/box", "")
}

func TestErrors_KeepStatusAndCode(t *testing.T) {
	for _, all := range []map[error]string{circleErrors(), otherErrors()} {
		for err, want := range all {
			if got := responseTo(fmt.Errorf("wrapped: %w", err)); fmt.Sprint(got.Status, " ", got.Code) != want {
				t.Errorf("%v: got %d %s, want %s", err, got.Status, got.Code, want)
			}
		}
	}
}

func TestErrors_NameNoCommandOnPages(t *testing.T) {
	unfit := regexp.MustCompile(`\{|--|redhen (account|create|houses|invite|join|keeper|merge|recreate|report-lost|run|status|takeover)`)
	for _, all := range []map[error]string{circleErrors(), otherErrors()} {
		for err := range all {
			e := usererror.From(err)
			for _, tr := range i18n.Languages() {
				if e != nil && (!tr.HasMessage(e.Key) || unfit.MatchString(e.Translate(tr))) {
					t.Errorf("%s, %s: %s", tr.Lang(), e.Key, e.Translate(tr))
				}
			}
		}
	}
}

func TestErrors_TellCommandsWhetherAnythingChanged(t *testing.T) {
	outcome := regexp.MustCompile(`Nothing was changed|Nothing is lost|wasn’t saved`)
	for err := range circleErrors() {
		if text := responseTo(err).Message; len(outcome.FindAllString(text, -1)) != 1 {
			t.Errorf("%s", text)
		}
	}
	if text := responseTo(circle.ErrNoCircle).Message; !strings.Contains(text, "redhen create") {
		t.Errorf("no advice: %s", text)
	}
}

type Signer struct {
	Login string `json:"login"`
}

type decodedRequest struct {
	Signer
	At    time.Time          `json:"at"`
	Count uint8              `json:"count"`
	Items []struct{ Signer } `json:"items"`
}

// responseToBody returns the response to a request whose body cannot be decoded. The operation of a
// body that can be decoded is refused with the code "no-circle".
func responseToBody(body string) api.Error {
	r := ops.NewRegistry(ops.Config{})
	r.Add(ops.Operation{Declaration: api.Declaration{Route: "POST /v1/test", NeedsCircle: true}, In: reflect.TypeFor[decodedRequest]()})
	return refuse(r, "POST /v1/test", body)
}

func TestDecodeBody_NamesTheField(t *testing.T) {
	for body, want := range map[string]string{
		`{"count":1,"logni":"ada"}`:              `doesn’t know the field "logni"`,
		`{"items":[{"logni":"ada"}]}`:            `doesn’t know the field "logni"`,
		`{"login":7}`:                            `The field "login" has the wrong type`,
		`{"items":[{"login":7}]}`:                `The field "items.login" has the wrong type`,
		`{"count":256}`:                          `"count" has the wrong type or is out of range: number 256`,
		`{"count":1,"at":"noon"}`:                `The field "at" has an invalid time`,
		`{"at":7}`:                               `The field "at" has an invalid`,
		`{"count":1}{"count":2}`:                 "could not read the request",
		`[1]`:                                    "could not read the request",
		``:                                       "could not read the request",
		`{"` + strings.Repeat("x", 999) + `":1}`: `"` + strings.Repeat("x", 64) + `"`,
	} {
		got := responseToBody(body)
		if got.Status != 400 || got.Code != "bad-request" || !strings.Contains(got.Message, want) {
			t.Errorf("%.40s: got %+v, want %s", body, got, want)
		}
	}
}

func FuzzDecodeBody(f *testing.F) {
	f.Add(`{"login":"ada","at":"2026-03-01T17:30:00Z","items":[{"login":7}]}`)
	f.Add(`{"\u0000\"{field}":null}`)
	f.Fuzz(func(t *testing.T, body string) {
		if got := responseToBody(body); got.Code != "bad-request" && got.Code != "no-circle" || len(got.Message) > 1000 {
			t.Errorf("got %+v", got)
		}
	})
}
