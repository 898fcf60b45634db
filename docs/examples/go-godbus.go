// SPDX-License-Identifier: LGPL-2.1-or-later

// Prints the new weather events of the bus "news" with godbus, and resumes after a restart of
// headwayd. Build it in an empty folder. The second command selects Debian's package of godbus;
// leave it out to download the module instead.
//
//	go mod init reader
//	go mod edit -replace github.com/godbus/dbus/v5=/usr/share/gocode/src/github.com/godbus/dbus
//	go mod tidy
//	go build go-godbus.go
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/godbus/dbus/v5"
)

const (
	name     = "org.headway.Headway1"
	window   = 64
	ackBytes = 128 * 1024
	ackDelay = 200 * time.Millisecond
)

type event struct {
	ID                     uint64
	Topic, Type, Principal string
	Timestamp              int64
	Data                   string
	Extra                  map[string]any
}

// A reader has the position from which it resumes. The epoch is empty until it has subscribed.
type reader struct {
	id    uint64
	epoch string
}

// read follows one subscription, and returns the reason of its notice "closed".
func (r *reader) read() (string, error) {
	// The default signal handler reorders signals when the channel is full.
	conn, err := dbus.ConnectSessionBus(dbus.WithSignalHandler(dbus.NewSequentialSignalHandler()))
	if err != nil {
		log.Fatal(err)
	}
	// The subscription ends with its connection.
	defer conn.Close()
	signals := make(chan *dbus.Signal, window)
	conn.Signal(signals)

	var bus, path dbus.ObjectPath
	manager := conn.Object(name, "/org/headway/Headway1")
	if err := manager.Call(name+".Manager.GetBus", 0, "news").Store(&bus); err != nil {
		return "", err
	}
	// A subscription belongs to one process, so use the unique name of that process.
	var owner string
	err = conn.BusObject().Call("org.freedesktop.DBus.GetNameOwner", 0, name).Store(&owner)
	if err != nil {
		return "", err
	}
	err = conn.AddMatchSignal(dbus.WithMatchMember("NameOwnerChanged"), dbus.WithMatchArg(0, owner))
	if err != nil {
		return "", err
	}

	var options, info map[string]any
	if r.epoch != "" {
		options = map[string]any{"last-event-id": r.id, "epoch": r.epoch}
	}
	call := conn.Object(owner, bus).Call(name+".Bus.Subscribe", 0, []string{"weather.*"}, options)
	if err := call.Store(&path, &info); err != nil {
		return "", err
	}
	epoch := info["epoch"].(string)
	if r.epoch == "" {
		r.id, r.epoch = info["last-id"].(uint64), epoch
	}
	return r.follow(conn.Object(owner, path), epoch, signals)
}

func (r *reader) follow(sub dbus.BusObject, epoch string, in <-chan *dbus.Signal) (string, error) {
	var sequence, acknowledged uint64
	var bytes int
	var timer <-chan time.Time

	err := sub.Call(name+".Subscription.StartSignals", 0, uint32(window)).Err
	for err == nil {
		select {
		case signal, ok := <-in:
			if !ok || signal.Name == "org.freedesktop.DBus.NameOwnerChanged" {
				return "", errors.New("headwayd has exited")
			}
			if signal.Sender != sub.Destination() || signal.Name != name+".Subscription.Event" {
				continue
			}
			var e event
			if err := dbus.Store(signal.Body, &sequence, &e); err != nil {
				return "", err
			}
			r.handle(e, epoch)
			if e.ID == 0 && e.Type == "closed" {
				var closed struct{ Reason string }
				err := json.Unmarshal([]byte(e.Data), &closed)
				return closed.Reason, err
			}
			if timer == nil {
				timer = time.After(ackDelay)
			}
			bytes += len(e.Data)
			if sequence-acknowledged < window/2 && bytes < ackBytes {
				continue
			}
		case <-timer:
		}
		// An error can be the only sign that the subscription has ended behind a full window.
		err = sub.Call(name+".Subscription.Acknowledge", 0, sequence).Err
		acknowledged, bytes, timer = sequence, 0, nil
	}
	return "", err
}

func (r *reader) handle(e event, epoch string) {
	if e.ID == 0 {
		log.Println(e.Type, e.Data)
	} else {
		fmt.Println(e.ID, e.Topic, e.Data)
	}

	id, ok := e.Extra["resume-id"].(uint64)
	if !ok {
		id = e.ID
	}
	// Only a gap can move the position back, because a new epoch may have lower ids.
	if id > r.id || (e.ID == 0 && e.Type == "gap") {
		r.id, r.epoch = id, epoch
	}
}

func main() {
	log.SetFlags(0)
	var r reader
	for {
		switch reason, err := r.read(); {
		case err != nil:
			log.Println(err)
		case reason == "bus":
			return
		case reason == "access":
			log.Fatal("the permission to subscribe was withdrawn")
		}
		time.Sleep(time.Second)
	}
}
