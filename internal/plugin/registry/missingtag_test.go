package registry

import (
	"net/http"
	"strings"
	"testing"
)

func TestARegistryThatRejectsAMissingSignatureTag(t *testing.T) {
	s := serve(t)
	s.push("shop/orders:1", []byte("\x00asm"))
	for status, pulls := range map[int]bool{400: true, 401: true, 403: true, 200: false} {
		s.lie = func(w http.ResponseWriter, r *http.Request, honest http.Handler) {
			if strings.HasSuffix(r.URL.Path, ".sig") {
				w.WriteHeader(status)
				return
			}
			honest.ServeHTTP(w, r)
		}
		if a, err := (Client{}).Pull(t.Context(), s.ref("shop/orders:1")); a == nil || Refused(err) != pulls {
			t.Errorf("%d: got %v", status, err)
		}
	}
}
