//go:build !linux

package guest

import (
	"errors"
	"os"
)

func sealedFile([]byte) (*os.File, []byte, error) { return nil, nil, errors.ErrUnsupported }

func mapPrivate(*os.File, []byte) bool { return false }
