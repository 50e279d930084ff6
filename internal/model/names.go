package model

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"parley/broker"
	"parley/internal/text/english"
)

// Longest names, in characters (EN-5, MT-1, DG-1).
const (
	MaxEntityName  = 260
	MaxServiceName = 256
	MaxTypeName    = 128
	MaxIDChars     = 128 // of message ids and session ids (SE-3)
)

const reserved = "@?#*{}"

// CheckQueueName returns nil or ErrName saying what is wrong with the name of a queue.
func CheckQueueName(name string) error {
	if err := checkName("queue", name, MaxEntityName); err != nil {
		return err
	}
	for seg := range strings.SplitSeq(name, "/") {
		if broker.IsReservedSegment(seg) {
			return broker.ErrName.With("the queue name %q holds the reserved segment %q; choose another", name, seg)
		}
	}
	return nil
}

// MaxSubscriptionName is the longest name of a subscription, in characters (EN-5).
const MaxSubscriptionName = 50

// CheckSubscriptionName returns nil or ErrName saying what is wrong with the name of a subscription in its topic.
func CheckSubscriptionName(name string) error {
	if i := strings.IndexAny(name, `/\:`); i >= 0 {
		return broker.ErrName.With("the subscription name %q holds %q; none of / \\ : is allowed", name, name[i:i+1])
	}
	return checkName("subscription", name, MaxSubscriptionName)
}

// CheckEntityName returns ErrName unless name is a valid queue or subscription name.
func CheckEntityName(name string) error {
	topic, sub, ok := broker.SplitSubscription(name)
	if !ok {
		return CheckQueueName(name)
	}
	if err := CheckQueueName(topic); err != nil {
		return err
	}
	return CheckSubscriptionName(sub)
}

// systemServices are the service name prefixes that the broker reserves for transmission streams and for the far side of schedules.
var systemServices = [...]string{"queue:", "command:", "parley/"}

// CheckServiceName returns nil or ErrName for the name of a service.
func CheckServiceName(name string) error {
	for _, p := range systemServices {
		if strings.HasPrefix(name, p) {
			return broker.ErrName.With("the service name %q begins with %s, which belongs to the system; choose another", name, p)
		}
	}
	return checkLoose("service", name, MaxServiceName)
}

// CheckTypeName returns nil or ErrName for the name of a message type, a contract, or what else has a short name.
func CheckTypeName(kind, name string) error { return checkLoose(kind, name, MaxTypeName) }

// CheckNamespace returns nil or ErrName for a namespace: like a queue's name, without slashes.
func CheckNamespace(name string) error {
	if strings.Contains(name, "/") {
		return broker.ErrName.With("the namespace %q holds a slash", name)
	}
	return checkName("namespace", name, 64)
}

func checkName(kind, name string, longest int) error {
	if i := strings.IndexAny(name, reserved); i >= 0 {
		return broker.ErrName.With("the %s name %q holds %q; none of %s is allowed", kind, name, name[i:i+1], strings.Join(strings.Split(reserved, ""), " "))
	}
	if strings.HasPrefix(name, "/") || strings.HasSuffix(name, "/") {
		return broker.ErrName.With("the %s name %q starts or ends with a slash", kind, name)
	}
	return checkLoose(kind, name, longest)
}

// checkLoose applies the looser rules for service, type and contract names, which in practice look like //shop/Stock.
func checkLoose(kind, name string, longest int) error {
	if err := CheckID(kind+" name", name, longest); err != nil {
		return err
	}
	return checkLetters(kind+" name", name)
}

// CheckID returns nil or ErrName for a message id or session id. Other systems choose these values, so any string without control characters
// is valid. what labels it in the error.
func CheckID(what, id string, longest int) error {
	switch {
	case id == "":
		return broker.ErrName.With("the %s is empty", what)
	case !utf8.ValidString(id):
		return broker.ErrName.With("the %s %q is not UTF-8", what, id)
	case utf8.RuneCountInString(id) > longest:
		return broker.ErrName.With("the %s is longer than %d characters", what, longest)
	}
	if i := strings.IndexFunc(id, unicode.IsControl); i >= 0 {
		r, _ := utf8.DecodeRuneInString(id[i:])
		return broker.ErrName.With("the %s %q holds the control character U+%04X; leave it out", what, id, r)
	}
	return nil
}

// Truncate returns s as valid UTF-8 of at most MaxReasonChars characters. Invalid bytes become U+FFFD; a cut is marked with
// the original length in bytes. It never cuts inside a character.
func Truncate(s string) string {
	v := strings.ToValidUTF8(s, "\uFFFD")
	v = strings.ReplaceAll(v, "\x00", "\uFFFD")
	if len(v) <= MaxReasonChars || utf8.RuneCountInString(v) <= MaxReasonChars {
		return v
	}
	mark := fmt.Sprintf("… (truncated, %d bytes)", len(s))
	return english.FirstRunes(v, MaxReasonChars-utf8.RuneCountInString(mark)) + mark
}
