// SPDX-License-Identifier: Apache-2.0

// Writes each payload with the calls of os.WriteFile, in a goroutine of its own. See ../README.md.
package main

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
)

func open(how, path string) (*os.File, error) {
	switch how {
	case "inherited":
		return os.Stdout, nil
	case "replace":
		return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o666)
	}
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o666)
}

func write(how, payload string, file *os.File) error {
	data, err := os.ReadFile(payload)
	if err == nil {
		_, err = file.Write(data)
	}
	if err == nil && how == "sync" {
		err = file.Sync()
	}
	return errors.Join(err, file.Close())
}

func main() {
	how, path, payloads := os.Args[1], os.Args[2], os.Args[3:]
	var opened, ended sync.WaitGroup
	var status atomic.Int32
	turn := make(chan struct{})
	opened.Add(len(payloads))
	for _, payload := range payloads {
		ended.Go(func() {
			file, err := open(how, path)
			opened.Done()
			<-turn
			if err == nil {
				err = write(how, payload, file)
			}
			if err != nil {
				status.Store(1)
				fmt.Fprintln(os.Stderr, err)
				return
			}
			fmt.Fprintln(os.Stderr, "done", payload)
		})
	}
	opened.Wait()
	fmt.Fprintln(os.Stderr, "pause")
	os.Stdin.Read(make([]byte, 1))
	close(turn)
	ended.Wait()
	os.Exit(int(status.Load()))
}
