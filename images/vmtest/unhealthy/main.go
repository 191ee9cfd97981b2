// Command unhealthy replaces redhen in update tests. It simulates a release that runs but never
// becomes healthy.
package main

import (
	"net/http"
	"os"
)

func main() {
	handler := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "ill", http.StatusServiceUnavailable)
	})
	if err := http.ListenAndServe(":80", handler); err != nil {
		os.Exit(1)
	}
}
