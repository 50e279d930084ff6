// Package pemfile reads certificates and keys as editors and shells save them.
package pemfile

import (
	"bytes"
	"crypto/tls"
	"os"

	"parley/internal/text/usertext"
)

// Read returns the text of a file, cleaned. It may be UTF-16 with a byte order mark.
func Read(path string) ([]byte, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	text, err := usertext.Decode(data)
	return Clean(text), err
}

// Clean removes what makes package pem skip a block in silence: indentation, and the byte order marks of concatenated files.
func Clean(text []byte) (cleaned []byte) {
	isLineEnd := func(r rune) bool { return r == '\n' || r == '\r' || r == '\ufeff' }
	for line := range bytes.FieldsFuncSeq(text, isLineEnd) {
		cleaned = append(cleaned, bytes.TrimSpace(line)...)
		cleaned = append(cleaned, '\n')
	}
	return cleaned
}

// KeyPair is tls.LoadX509KeyPair with Read.
func KeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := Read(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := Read(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}
