package api

import (
	"context"
	"errors"
	"net/http"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// BoxQuota describes the storage that this box provides to users other than its keeper. Sizes are
// in bytes.
type BoxQuota struct {
	// LimitBytes is the storage that all users other than the keeper may use together on this box,
	// or zero if there is no limit. BytesUsedByNonKeepers is the storage that counts against that
	// limit.
	LimitBytes            int64 `json:"given"`
	BytesUsedByNonKeepers int64 `json:"others"`
	// LimitUnconfirmed reports that usage already exceeded LimitBytes before redhen began to
	// enforce storage limits. Such a limit is not enforced until the keeper confirms it.
	LimitUnconfirmed bool        `json:"unconfirmed,omitempty"`
	Message          string      `json:"sentence"`
	Users            []UserQuota `json:"people"`
}

// UserQuota describes one user's storage: the usage and the limit in the whole circle, and the
// limit on this box. A nil limit means unlimited.
type UserQuota struct {
	Login            string `json:"login"`
	Name             string `json:"name"`
	UsedBytes        int64  `json:"takes"`
	CircleLimitBytes *int64 `json:"may,omitempty"`
	BoxLimitBytes    *int64 `json:"here,omitempty"`
	Message          string `json:"sentence"`
}

// SetQuotaRequest sets a storage quota on this box. Setting a quota also counts as the keeper's
// confirmation that it may be enforced.
type SetQuotaRequest struct {
	// Login is the user to whom the quota applies. If it is empty, the quota applies to all users
	// except the keeper, taken together.
	Login string `json:"for,omitempty"`
	// Bytes is the storage limit. Nil means unlimited. If Login is empty, so that the limit applies
	// to all non-keepers together, zero also means unlimited.
	Bytes *int64 `json:"bytes,omitempty"`
}

func (s *server) handleGetQuota(r *http.Request) (any, error) {
	report, err := s.Status.Report(r.Context())
	if err != nil {
		return nil, err
	}
	settings, err := s.Circle.BoxSettings()
	if err != nil {
		return nil, err
	}
	accounts, err := s.Circle.Accounts()
	w, box, names := i18n.English(), report.BoxByID(s.BoxInfo().ID), account.DisplayNames(accounts)
	quota := BoxQuota{LimitBytes: box.QuotaBytes, BytesUsedByNonKeepers: box.OthersBytes, LimitUnconfirmed: box.QuotaUnconfirmed, Users: []UserQuota{}}
	quota.Message = stringOrDefault(report.DescribeBoxQuota(w, box.ID), w.Translate("room.given.all"))
	for _, a := range accounts {
		if p, known := report.Quotas.Users[a.ID]; known {
			userQuota := UserQuota{Login: a.LoginName, Name: names[a.ID], UsedBytes: p.Used, CircleLimitBytes: p.Limit, Message: report.Quotas.DescribeUsage(w, a.ID)}
			if limit, bounded := settings.AccountQuotas[a.ID]; bounded {
				userQuota.BoxLimitBytes = &limit
			}
			quota.Users = append(quota.Users, userQuota)
		}
	}
	return quota, err
}

func (s *server) handleSetQuota(r *http.Request) (any, error) {
	var g SetQuotaRequest
	if err := decodeRequest(r, &g); err != nil {
		return nil, err
	}
	by, err := s.keeperAccountID()
	if err != nil {
		return nil, err
	}
	bytes := int64(-1)
	if g.Bytes != nil {
		if bytes = *g.Bytes; bytes < 0 {
			return nil, &Error{CodeBadRequest, "Room cannot be less than none. Nothing was changed. Give 0 or more."}
		}
	}
	if g.Login == "" {
		err = s.Circle.UpdateBoxSettings(r.Context(), by, func(w *circlestate.BoxSettings) { w.CircleQuota, w.IsQuotaConfirmed = max(0, bytes), true })
	} else {
		err = s.setUserQuota(r.Context(), by, g.Login, bytes)
	}
	if err != nil {
		return nil, err
	}
	return s.handleGetQuota(r)
}

func (s *server) setUserQuota(ctx context.Context, by ident.AccountID, login string, bytes int64) error {
	user, err := s.Circle.Account(login)
	if err != nil {
		return err
	}
	report, err := s.Status.Report(ctx)
	if err != nil {
		return err
	}
	if waiting := report.Quotas.DescribePendingUpdates(i18n.English()); waiting != "" {
		return &Error{CodeBadRequest, "Nothing was changed. " + waiting}
	}
	if err = s.Circle.SetUserQuota(ctx, by, user.ID, bytes); errors.Is(err, circle.ErrKeeperHasNoQuota) {
		return &Error{CodeBadRequest, "A keeper’s own files have no limit at their box. Nothing was changed. Name somebody else."}
	}
	return err
}

// Quota returns the storage quotas of the box.
func (c *Client) Quota(ctx context.Context) (r BoxQuota, err error) {
	err = c.call(ctx, "GET", "/v1/room", nil, &r)
	return r, err
}

// SetQuota changes a quota and returns the resulting quotas.
func (c *Client) SetQuota(ctx context.Context, g SetQuotaRequest) (r BoxQuota, err error) {
	err = c.call(ctx, "PUT", "/v1/room", g, &r)
	return r, err
}
