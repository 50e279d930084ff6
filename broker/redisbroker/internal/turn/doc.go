// Package turn owns turns: one call settles what a reader has and delivers the next. Request and reply are values, with one
// layout for all scripts that take and give them; receivers by lock token use the same. It may use packages effect, promote and
// catalog and lower layers. It is used by redisbroker.
package turn
