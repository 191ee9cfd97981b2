package nextcloud

import (
	"errors"
	"net/http"
	"path"
	"strings"

	"redhen/appliance/feature/devices/device"
	"redhen/appliance/files/space"
)

// The apps disagree about which status means "try again later". The code in this file gives each
// app the one that it retries. The tests list the apps' behaviour with its sources.

// isAndroidUpload reports whether r is part of an upload from the Nextcloud app for Android.
func isAndroidUpload(r *http.Request) bool {
	isUpload := r.Method == http.MethodPut || r.Method == "MKCOL" || space.IsWithin(path.Clean("/"+r.URL.Path), uploadsRoot)
	return isUpload && strings.Contains(r.UserAgent(), "Nextcloud-android")
}

// isTemporary reports whether an upload that has failed with err and status can succeed later,
// although its user does nothing. The Android app would give such a file up unless it gets 503.
func isTemporary(status int, err error) bool {
	switch status {
	case http.StatusTooManyRequests, http.StatusLocked, http.StatusInternalServerError:
		return true
	case http.StatusConflict: // the box has discarded the parts, so the next attempt starts afresh
		return errors.Is(err, space.ErrUploadPartsMismatch)
	}
	return errors.Is(err, space.ErrUploadTruncated) || errors.Is(err, space.ErrFullTemporarily)
}

// WithoutMaintenanceStatus returns a handler that answers the iPhone app with status 502 wherever
// next answers 503. After a 503, that app sends no request until its user opens it.
func WithoutMaintenanceStatus(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if device.IsIPhoneApp(r.UserAgent()) {
			w = iPhoneWriter{w}
		}
		next.ServeHTTP(w, r)
	})
}

// iPhoneWriter is the ResponseWriter of [WithoutMaintenanceStatus].
type iPhoneWriter struct{ http.ResponseWriter }

// WriteHeader implements [http.ResponseWriter].
func (w iPhoneWriter) WriteHeader(status int) {
	if status == http.StatusServiceUnavailable {
		status = http.StatusBadGateway
		w.Header().Set("Connection", "close") // as package stall does after a 503
	}
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap returns the underlying writer for [http.ResponseController].
func (w iPhoneWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
