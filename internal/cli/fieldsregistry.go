package cli

// pulledJSON is plugin pull.
type pulledJSON struct {
	Reference  string `json:"reference"` // of the artifact, with its digest
	Module     string `json:"module"`
	SHA256     string `json:"sha256"`
	Bytes      int    `json:"bytes"`
	Signatures int    `json:"signatures"`
}

// signedJSON is plugin sign and plugin verify.
type signedJSON struct {
	Module string `json:"module"`
	SHA256 string `json:"sha256"`
	Key    string `json:"key"`
}
