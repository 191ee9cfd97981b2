package service

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"slices"
	"strings"
	"time"

	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// ErrInvalidToken means that a runner token is malformed or revoked, that its service was removed,
// or that its owner no longer manages the service.
var ErrInvalidToken = errors.New("the runner token is not valid")

// newSecret returns a secret with at least 128 random bits, for which a fast hash is sufficient.
func newSecret() (secret string, hash [32]byte) {
	secret = rand.Text()
	return secret, sha256.Sum256([]byte(secret))
}

func matchesHash(secret string, hash [32]byte) bool {
	sum := sha256.Sum256([]byte(secret))
	return subtle.ConstantTimeCompare(sum[:], hash[:]) == 1
}

// ResetClientSecret gives a service a new OpenID Connect client secret, which replaces the previous
// one. The circle stores only its hash, unless the service is hosted.
func (r Registry) ResetClientSecret(ctx context.Context, user ident.AccountID, name string) (string, error) {
	secret, hash := newSecret()
	return secret, r.updateHosted(ctx, user, name, func(s *circlestate.Service, stored *programSecrets) error {
		stored.ClientSecret, s.ClientSecretHash = secret, hash
		return nil
	})
}

// HasClientSecret reports whether a client secret has been created for the service.
func (s Service) HasClientSecret() bool { return s.ClientSecretHash != [32]byte{} }

// MatchesClientSecret reports whether secret is the service's client secret.
func (s Service) MatchesClientSecret(secret string) bool {
	return matchesHash(secret, s.ClientSecretHash)
}

// Runner describes one runner token. It is stored among its owner's app passwords.
type Runner struct {
	ID, Label string
	Owner     ident.AccountID
	CreatedAt time.Time
}

func runnerFromRecord(owner ident.AccountID, p circlestate.AppPassword) Runner {
	return Runner{ID: p.ID, Label: p.Name, Owner: owner, CreatedAt: time.UnixMilli(p.CreatedAt)}
}

// AddRunner creates a runner token for a service that the user manages. The token has the form
// SECRET@BOX, where BOX is the ID of this box. The circle stores only the hash of the secret.
func (r Registry) AddRunner(ctx context.Context, user ident.AccountID, name, label string) (Runner, string, error) {
	s, err := r.Lookup(user, name)
	if err != nil {
		return Runner{}, "", err
	}
	if s.IsHosted() {
		return Runner{}, "", invalidInput("hosted-no-runners")
	}
	secret, hash := newSecret()
	record := circlestate.AppPassword{
		ID: "r" + strings.ToLower(rand.Text()[:9]), Name: cmp.Or(sharedspace.TruncateTitle(label), name),
		RunnerToken: &circlestate.RunnerToken{Service: s.ID, SecretHash: hash},
	}
	err = r.sites.CommitCommand(ctx, circlestate.Command{AddAppPassword: &circlestate.AddAppPassword{Account: user, AppPassword: record}})
	if errors.Is(err, space.ErrLimitExceeded) {
		err = invalidInput("service-tokens", "most", circlestate.MaxAppPasswords)
	}
	if err != nil {
		return Runner{ID: record.ID}, "", err // after a timeout, the token may still be committed
	}
	token := secret + "@" + string(r.box)
	_, runner, err := r.AuthenticateRunner(token)
	return runner, token, err
}

// Runners returns the valid runner tokens of a service.
func (r Registry) Runners(s Service) (list []Runner, err error) {
	err = r.sites.CircleState.ViewCircleState(func(v circlestate.View) error {
		for _, id := range s.EditorIDs {
			manager, _ := v.Account(id)
			for _, p := range manager.AppPasswords {
				if p.RunnerToken != nil && p.RunnerToken.Service == s.ID {
					list = append(list, runnerFromRecord(id, p))
				}
			}
		}
		return nil
	})
	return list, err
}

// RevokeRunner revokes a runner token. Every manager can revoke every token of the service.
func (r Registry) RevokeRunner(ctx context.Context, user ident.AccountID, name, id string) error {
	s, err := r.Lookup(user, name)
	if err != nil {
		return err
	}
	runners, err := r.Runners(s)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(runners, func(runner Runner) bool { return runner.ID == id })
	if i < 0 {
		return &space.CodedError{Cause: space.ErrNotFound, Code: "service-token"}
	}
	return r.sites.CommitCommand(ctx, circlestate.Command{RemoveAppPassword: &circlestate.RemoveAppPassword{Account: runners[i].Owner, AppPasswordID: id}})
}

// AuthenticateRunner returns the service and the runner that a token belongs to, or
// [ErrInvalidToken]. It reads only this box's circle state.
func (r Registry) AuthenticateRunner(token string) (Service, Runner, error) {
	secret, _, _ := strings.Cut(token, "@")
	sp, runner, err := r.findRunner(secret)
	if err != nil {
		return Service{}, Runner{}, err
	}
	s, err := r.Lookup(runner.Owner, sp.Name)
	if errors.Is(err, space.ErrNotFound) || s.IsHosted() { // a merge can bring a token and a program together
		return Service{}, Runner{}, ErrInvalidToken
	}
	return s, runner, err
}

func (r Registry) findRunner(secret string) (sp circlestate.Space, runner Runner, err error) {
	err = r.sites.CircleState.ViewCircleState(func(v circlestate.View) error {
		for _, a := range v.Accounts() {
			for _, p := range a.AppPasswords {
				if !a.IsRemoved && p.RunnerToken != nil && matchesHash(secret, p.RunnerToken.SecretHash) {
					sp, _ = v.Space(p.RunnerToken.Service)
					runner = runnerFromRecord(a.ID, p)
					return nil
				}
			}
		}
		return ErrInvalidToken
	})
	return sp, runner, err
}

// TokenBox returns the box that issued a runner token, so that a runner can authenticate that box.
func TokenBox(token string) (ident.BoxID, error) {
	_, text, _ := strings.Cut(token, "@")
	box, err := ident.ParseBoxID(text)
	if err != nil {
		return "", ErrInvalidToken
	}
	return box, nil
}
