package apiserver

import (
	"net/http"

	"redhen/appliance/files/rewind"
	"redhen/appliance/frontend/api"
)

func (s *server) registerRewindRoutes(mux *http.ServeMux, register func(string, func(*http.Request) (any, error))) {
	handle := func(pattern string, handler func(*http.Request, rewind.Space) (any, error)) {
		register(pattern, func(r *http.Request) (any, error) {
			sp, err := s.Rewind.Open("", r.PathValue("space"))
			if err != nil {
				return nil, err
			}
			return handler(r, sp)
		})
	}
	handle("GET /v1/spaces/{space}/bursts", func(r *http.Request, sp rewind.Space) (any, error) {
		return sp.Bursts(r.Context(), r.FormValue("path"))
	})
	handle("DELETE /v1/spaces/{space}/bursts", func(r *http.Request, sp rewind.Space) (any, error) { return nil, sp.Dismiss(r.Context()) })
	handle("POST /v1/spaces/{space}/rewind/preview", func(r *http.Request, sp rewind.Space) (any, error) {
		var in rewind.Request
		if err := decodeRequest(r, &in); err != nil {
			return nil, err
		}
		return sp.Preview(r.Context(), in)
	})
	mux.HandleFunc("POST /v1/spaces/{space}/rewind", s.handleRewind)
}

func (s *server) handleRewind(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, api.MaxRequestBodyBytes)
	var in rewind.Request
	sp, err := s.Rewind.Open("", r.PathValue("space"))
	if err == nil {
		err = decodeRequest(r, &in)
	}
	if err != nil {
		s.writeResponse(w, nil, err)
		return
	}
	var line api.RewindProgress
	send := startProgressStream[api.RewindProgress](w)
	result, err := sp.Rewind(r.Context(), in, func(done, total int) {
		line.DoneCount, line.TotalCount = done, total
		send(line)
	})
	if err != nil {
		line.Error = s.toStreamedAPIError("rewind failed", err)
	} else {
		line.Result = &result
	}
	send(line)
}
