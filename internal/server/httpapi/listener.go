package httpapi

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"log"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"parley/broker"
	"parley/internal/text/pemfile"
)

// Listener is the HTTP server of a Handler, with the timeouts that slow clients call for.
type Listener struct {
	listener net.Listener
	server   *http.Server
	secure   bool

	accepting sync.Once
	handler   atomic.Pointer[http.Handler]
}

// Listen takes addr. Connections wait until Serve or Reject. With certFile and keyFile, it speaks TLS.
func Listen(addr, certFile, keyFile string) (*Listener, error) {
	l := &Listener{server: &http.Server{ReadHeaderTimeout: headerTimeout, IdleTimeout: idleTimeout, MaxHeaderBytes: maxHeaderBytes}}
	if certFile != "" {
		cert := &certificate{certFile: certFile, keyFile: keyFile}
		if _, err := cert.get(nil); err != nil {
			return nil, invalid("the API's certificate cannot be loaded: %v", err)
		}
		l.server.TLSConfig = &tls.Config{GetCertificate: cert.get}
	}
	var err error
	if l.listener, err = net.Listen("tcp", addr); err != nil {
		return nil, err
	}
	l.secure = certFile != ""
	return l, nil
}

// Addr returns the address that l listens on, with the actual port.
func (l *Listener) Addr() net.Addr { return l.listener.Addr() }

// URL returns the base URL, such as http://127.0.0.1:8080.
func (l *Listener) URL() string {
	if l.secure {
		return "https://" + l.Addr().String()
	}
	return "http://" + l.Addr().String()
}

// Serve starts serving h in the background.
func (l *Listener) Serve(h *Handler) {
	l.server.RegisterOnShutdown(h.Drain)
	l.answerWith(h, h.options.Logger)
}

// Reject answers each request with 503 and the reason until Serve. It is for a long wait, in which senders must turn to another host.
func (l *Listener) Reject(reason string, logger *slog.Logger) {
	l.answerWith(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "1")
		newProblem(http.StatusServiceUnavailable, broker.ErrUnreachable.Reason, reason).write(w)
	}), logger)
}

func (l *Listener) answerWith(h http.Handler, logger *slog.Logger) {
	l.handler.Store(&h)
	l.accepting.Do(func() { l.accept(logger) })
}

func (l *Listener) accept(logger *slog.Logger) {
	l.server.ErrorLog = log.New(serverLog{logger}, "", 0)
	l.server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { (*l.handler.Load()).ServeHTTP(w, r) })
	go func() {
		var err error
		if l.secure {
			err = l.server.ServeTLS(l.listener, "", "")
		} else {
			err = l.server.Serve(l.listener)
		}
		if !errors.Is(err, http.ErrServerClosed) {
			logger.Error("the API stopped listening", slog.Any("error", err))
		}
	}()
}

// Shutdown stops accepting connections, drains the Handler and waits for the requests under way. When ctx ends, it closes their connections.
func (l *Listener) Shutdown(ctx context.Context) error {
	err := l.server.Shutdown(ctx)
	_ = l.server.Close()
	_ = l.listener.Close() // in case Serve was never called
	return err
}

// serverLog takes the log lines of net/http.
type serverLog struct{ *slog.Logger }

// Write implements io.Writer. Failed TLS handshakes are logged at debug level, because scanners cause them all day.
func (l serverLog) Write(line []byte) (int, error) {
	level := slog.LevelWarn
	if bytes.Contains(line, []byte("TLS handshake error")) {
		level = slog.LevelDebug
	}
	l.Log(context.Background(), level, string(bytes.TrimSpace(line)))
	return len(line), nil
}

// certificateMaxAge is how long a renewed certificate can go unnoticed.
const certificateMaxAge = time.Minute

// certificate is a key pair that is reloaded from its files.
type certificate struct {
	certFile, keyFile string

	mu     sync.Mutex // guards the fields below
	pair   *tls.Certificate
	loaded time.Time
}

func (c *certificate) get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pair != nil && time.Since(c.loaded) < certificateMaxAge {
		return c.pair, nil
	}
	pair, err := pemfile.KeyPair(c.certFile, c.keyFile)
	if err == nil {
		c.pair = &pair
	} else if c.pair == nil { // otherwise the files may be half renewed, and the old pair serves on
		return nil, err
	}
	c.loaded = time.Now()
	return c.pair, nil
}
