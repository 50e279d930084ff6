module sqlxplugin

go 1.27

require (
	github.com/jmoiron/sqlx v1.4.0
	parley v0.0.0
)

replace parley => ../../../..
