package sdk

//go:wasmimport parley_v1 sql_database
func abiSQLDatabase(buf *byte, bufLen uint32) int32

//go:wasmimport parley_v1 sql_run
func abiSQLRun(text string, params *byte, paramsLen uint32) int32

//go:wasmimport parley_v1 sql_read
func abiSQLRead(buf *byte, bufLen uint32) int32

func (host) sqlDatabase(buf []byte) int32 { return abiSQLDatabase(ptr(buf)) }
func (host) sqlRead(buf []byte) int32     { return abiSQLRead(ptr(buf)) }

func (host) sqlRun(text string, params []byte) int32 {
	p, n := ptr(params)
	return abiSQLRun(text, p, n)
}
