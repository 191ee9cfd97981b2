// Package apiserver serves the operations of an [ops.Registry] over HTTP. It authenticates callers,
// decodes requests and encodes responses. The registry decides about access.
package apiserver

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"reflect"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// Server serves operations on the socket and on the network.
type Server struct {
	Operations *ops.Registry
	Logger     *slog.Logger
	// LoginTokens and BoxKey serve the clients on the network that have logged in. Without them, the
	// server accepts no login token.
	LoginTokens LoginTokenChecker
	BoxKey      ident.Key
}

// LoginTokenChecker verifies login tokens. account.Authenticator implements it.
type LoginTokenChecker interface {
	CheckLoginToken(ctx context.Context, token string) (ident.AccountID, error)
}

// authenticator identifies the caller of an operation. If it returns false, it has responded.
type authenticator func(http.ResponseWriter, *http.Request, api.Declaration) (api.Caller, bool)

// SocketHandler returns the handler for the socket, whose callers need no login.
func (s Server) SocketHandler() http.Handler {
	by := api.Caller{Credential: api.BySocket, Translator: i18n.English()}
	mux := http.NewServeMux()
	for pattern, h := range s.handlers(func(http.ResponseWriter, *http.Request, api.Declaration) (api.Caller, bool) { return by, true }) {
		mux.Handle(pattern, h)
	}
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { s.writeError(w, s.Operations.Check(r.Context(), by, "")) })
	return mux
}

// handlers returns a handler for each route and alias.
func (s Server) handlers(authenticate authenticator) map[string]http.Handler {
	all := map[string]http.Handler{}
	for _, op := range s.Operations.Operations() {
		for _, pattern := range append([]string{op.Route}, op.Aliases...) {
			all[pattern] = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				s.serve(w, r, authenticate, op)
			})
		}
	}
	return all
}

func (s Server) serve(w http.ResponseWriter, r *http.Request, authenticate authenticator, op ops.Operation) {
	by, ok := authenticate(w, r, op.Declaration)
	if !ok {
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	in, err := s.readRequest(w, r, by, op)
	// A client can delay its body until after its password or token has been revoked. That may also be
	// why the body could not be read.
	if _, hasJSON := api.RequestFields(op.In); hasJSON {
		if by, ok = authenticate(w, r, op.Declaration); !ok {
			return
		}
	}
	if err != nil {
		s.writeError(w, err)
		return
	}
	out, err := s.Operations.Run(r.Context(), by, op.Route, in)
	switch {
	case err != nil:
		s.writeError(w, err)
	case op.Kind == ops.KindRaw:
		out.(http.Handler).ServeHTTP(w, r)
	case op.Kind == ops.KindStream:
		s.stream(w, r, op, out.(api.AnyJob))
	default:
		s.writeJSON(w, out)
	}
}

// readRequest returns the input of an operation that the caller may run.
func (s Server) readRequest(w http.ResponseWriter, r *http.Request, by api.Caller, op ops.Operation) (any, error) {
	if err := s.Operations.Check(r.Context(), by, op.Route); err != nil { // before the body is read
		return nil, err
	}
	in := reflect.New(op.In)
	if _, hasJSON := api.RequestFields(op.In); hasJSON {
		if err := decodeBody(http.MaxBytesReader(w, r.Body, api.MaxRequestBodyBytes), in.Interface()); err != nil {
			return nil, err
		}
	}
	api.ReadParameters(r, in.Interface())
	return in.Elem().Interface(), nil
}

// stream runs a job and sends its lines as newline-delimited JSON. Write errors are ignored, because
// a disconnected client cancels the request's context.
func (s Server) stream(w http.ResponseWriter, r *http.Request, op ops.Operation, job api.AnyJob) {
	w.Header().Set("Content-Type", "application/x-ndjson")
	send := func(line any) {
		json.NewEncoder(w).Encode(line)
		http.NewResponseController(w).Flush()
	}
	last, err := job.RunAny(r.Context(), send)
	line := reflect.New(op.Out).Elem()
	line.Set(reflect.ValueOf(last))
	if err != nil {
		line.FieldByName("Error").Set(reflect.ValueOf(s.explain(err)))
	}
	send(line.Interface())
}
