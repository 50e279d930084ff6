package sdk

//go:wasmimport parley_v1 http_start
func abiHTTPStart(method, url string, headers *byte, headersLen uint32, body *byte, bodyLen uint32) int32

//go:wasmimport parley_v1 http_wait
func abiHTTPWait(call int32, waitMS int64) int32

//go:wasmimport parley_v1 http_read
func abiHTTPRead(call int32, part uint32, buf *byte, bufLen uint32) int32

//go:wasmimport parley_v1 http_close
func abiHTTPClose(call int32) int32

//go:wasmimport parley_v1 message_key
func abiMessageKey(index uint32, label string, buf *byte, bufLen uint32) int32

//go:wasmimport parley_v1 postpone
func abiPostpone(pauseMS int64) int32

func (host) httpStart(req *Request, headers []byte) int32 {
	h, hn := ptr(headers)
	b, bn := ptr(req.Body)
	return abiHTTPStart(req.Method, req.URL, h, hn, b, bn)
}

func (host) httpRead(call int32, part uint32, buf []byte) int32 {
	p, n := ptr(buf)
	return abiHTTPRead(call, part, p, n)
}

func (host) messageKey(i uint32, label string, buf []byte) int32 {
	p, n := ptr(buf)
	return abiMessageKey(i, label, p, n)
}

func (host) httpWait(call int32, ms int64) int32 { return abiHTTPWait(call, ms) }
func (host) httpClose(call int32) int32          { return abiHTTPClose(call) }
func (host) postpone(ms int64) int32             { return abiPostpone(ms) }
