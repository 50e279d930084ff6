package config

import "parley/internal/text/usertext"

// ReadText is ReadFile for text that an editor or a shell has saved.
func ReadText(path string, limit int) ([]byte, error) {
	data, err := ReadFile(path, limit)
	if err != nil {
		return nil, err
	}
	return usertext.Decode(data)
}
